import { join } from 'node:path';
import type { UndoStack } from '../../../common/async/undo.ts';
import { SwarmError } from '../../../common/errors.ts';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import { unlessMissing } from '../../runtime/held-file.ts';
import { MountFlag } from '../../runtime/libc.ts';
import { RemoteMounts } from '../../runtime/remote-mounts.ts';
import type { RootedFs } from '../../runtime/rooted-fs.ts';
import { openRootfs, readOnlyMounts } from '../../runtime/rootfs.ts';
import type { FsHelper } from '../fs-helper/fs-helper.ts';
import type { MountPoint } from '../types.ts';
import type { MountRequest } from './mounts.ts';
import { remoteMountOf } from './source.ts';
import type { Volumes } from './volumes.ts';

/** A volume that is half filled is never filled again, so a cancelled copy gets time to finish. */
const FILL_GRACE_MS = 5_000;

export interface MountContext {
  readonly volumes: Volumes;
  readonly fsHelper: FsHelper;
  /** Cancels waits for remote mounts. */
  readonly signal: AbortSignal;
}

/** Creates the requested volumes, and checks or creates bind source directories. */
export async function makeMountPoints(
  requests: readonly MountRequest[],
  context: MountContext,
  undo: UndoStack,
): Promise<MountPoint[]> {
  const points: MountPoint[] = [];
  let remotes: RemoteMounts | undefined;
  for (const request of requests) {
    if (request.type === 'bind') {
      remotes ??= new RemoteMounts();
      await checkBindSource(request, context, remotes);
    }
    if (request.type === 'volume') points.push(await volumePoint(request, context.volumes, undo));
    else points.push(pointOf(request, { source: request.source }));
  }
  return points;
}

/**
 * Checks subpaths and populates volumes: as in Docker, the first container to mount an empty volume
 * or subpath copies the image's content at that path into it. `rootfs` is the container's.
 */
export async function prepareVolumes(
  requests: readonly MountRequest[],
  points: readonly MountPoint[],
  init: MountContext & { rootfs: readonly Mount[]; mountDir: string },
): Promise<void> {
  const { fsHelper, mountDir, rootfs, signal, volumes } = init;
  let remotes: RemoteMounts | undefined;
  let image: RootedFs | undefined;
  try {
    for (const [index, point] of points.entries()) {
      if (point.type !== 'volume') continue;
      const { noCopy = false, subpath = '' } = requests[index] ?? {};
      const source = volumes.sourceOf(point);
      remotes ??= new RemoteMounts();
      const options = { remote: remoteMountOf(source, remotes), signal };
      const found = await fsHelper.run('probeSource', source, options);
      if (!found && subpath) {
        throw invalidMount(`subpath ${subpath} of volume ${point.name} does not exist`);
      }
      if (noCopy || !found?.isDirectory || found.flags & MountFlag.readOnly) continue;
      const root = image ?? openRootfs(readOnlyMounts(rootfs), mountDir);
      image = root;
      const content = unlessMissing(() => root.directory(point.destination));
      if (!content) continue;
      const args = { source, from: content.sharedPath };
      const fill = () => fsHelper.run('fillSource', args, { ...options, graceMs: FILL_GRACE_MS });
      await volumes.whileFilling(point.name, signal, fill).finally(() => content.close());
    }
  } finally {
    image?.close();
  }
}

async function volumePoint(
  request: MountRequest,
  volumes: Volumes,
  undo: UndoStack,
): Promise<MountPoint> {
  const existed = volumes.list().some(({ name }) => name === request.source);
  const volume = await volumes.create({
    ...(request.source ? { name: request.source } : {}),
    ...(request.driver ? { driver: request.driver } : {}),
    labels: { ...request.labels },
    options: { ...request.driverOptions },
  });
  if (!existed) undo.push(() => volumes.remove(volume.name, true));
  return pointOf(request, {
    name: volume.name,
    source: join(volume.mountpoint, request.subpath),
    driver: volume.driver,
    anonymous: request.source === '',
  });
}

function pointOf(request: MountRequest, parts: Partial<MountPoint>): MountPoint {
  return {
    type: request.type,
    name: '',
    source: '',
    destination: request.target,
    driver: '',
    mode: request.mode,
    readWrite: !request.readOnly,
    propagation: request.propagation || (request.type === 'bind' ? 'rprivate' : ''),
    nonRecursive: request.nonRecursive,
    tmpfsOptions: request.tmpfsOptions,
    anonymous: false,
    ...parts,
  };
}

async function checkBindSource(
  request: MountRequest,
  { fsHelper, signal, volumes }: MountContext,
  remotes: RemoteMounts,
): Promise<void> {
  const source = volumes.sourceOf(request);
  const options = { remote: remoteMountOf(source, remotes), signal };
  if (request.createSource) return fsHelper.run('createSource', source, options);
  if (await fsHelper.run('probeSource', source, options)) return;
  throw invalidMount(`bind source path does not exist: ${source.path}`, ' for type "bind"');
}

function invalidMount(why: string, which = ''): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `invalid mount config${which}: ${why}`);
}
