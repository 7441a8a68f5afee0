import { join } from 'node:path';
import type { UndoStack } from '../../../common/async/undo.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { copyRefusal } from '../../../common/data/volume-origin.ts';
import { cleanPath } from '../../../common/data/volume-stamp.ts';
import {
  isSocketPath,
  missingSocketAdvice,
} from '../../../common/docker/containers/socket-sources.ts';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import type { VolumePermit } from '../../../proto/gen/swarm/volumes.ts';
import { openRootfs, readOnlyMounts } from '../../runtime/rootfs.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { type HeldFile, unlessMissing } from '../../runtime/system/held-file.ts';
import { MountFlag } from '../../runtime/system/libc.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import { remoteMountOf } from '../files/volume-source.ts';
import type { MountPoint, VolumeInfo } from '../types.ts';
import { type ImageMountInit, prepareImageMount } from './image-mounts.ts';
import type { MountRequest } from './mounts.ts';
import type { Volumes } from './volumes.ts';

/** A volume that is half filled is never filled again, so a cancelled copy gets time to finish. */
const FILL_GRACE_MS = 5_000;

export interface MountContext extends ImageMountInit {
  readonly runtime: Runtime;
  readonly volumes: Volumes;
  readonly fsHelper: FsHelper;
  readonly permits?: readonly VolumePermit[] | undefined;
  /** Cancels waits for remote mounts. */
  readonly signal: AbortSignal;
}

/** Creates the requested volumes, takes snapshots of images, and checks or creates bind sources. */
export async function makeMountPoints(
  requests: readonly MountRequest[],
  context: MountContext,
  undo: UndoStack,
): Promise<MountPoint[]> {
  const points: MountPoint[] = [];
  let remotes: RemoteMounts | undefined;
  for (const [index, request] of requests.entries()) {
    if (request.type === 'image') {
      const { source: name, subpath } = request;
      const image = await prepareImageMount(
        context.runtime,
        { ...context, reference: name, index },
        undo,
      );
      points.push(pointOf(request, { name, source: join(image.root, subpath), image }));
      continue;
    }
    if (request.type === 'bind') {
      remotes ??= new RemoteMounts();
      await checkBindSource(request, context, remotes);
    }
    if (request.type === 'volume') points.push(await volumePoint(request, context, undo));
    else points.push(pointOf(request, { source: request.source }));
  }
  return points;
}

/**
 * As in Docker, the first container to mount an empty volume or subpath copies the image's content
 * at that path into it. Other volumes are not touched before the start. `rootfs` is the container's.
 */
export async function populateVolumes(
  requests: readonly MountRequest[],
  points: readonly MountPoint[],
  context: MountContext & { rootfs: readonly Mount[] },
): Promise<void> {
  const wanted = points.filter(({ type }, index) => type === 'volume' && !requests[index]?.noCopy);
  if (wanted.length === 0) return;
  const image = openRootfs(readOnlyMounts(context.rootfs), join(context.dir, 'mount'));
  try {
    for (const point of wanted) {
      const content = unlessMissing(() => image.directory(point.destination));
      if (content) await populate(point, content, context).finally(() => content.close());
    }
  } finally {
    image.close();
  }
}

async function populate(
  point: MountPoint,
  content: HeldFile,
  { containerId, fsHelper, signal, volumes }: MountContext,
): Promise<void> {
  await volumes.acquire([point.name], containerId, signal);
  try {
    const source = volumes.sourceOf(point);
    const options = { remote: remoteMountOf(source, new RemoteMounts()), signal };
    const found = await fsHelper.run('probeSource', source, options);
    // Another container may still create a missing subpath: the start checks it.
    if (!found?.isDirectory || found.flags & MountFlag.readOnly) return;
    const args = { source, from: content.sharedPath };
    await volumes.whileFilling(point.name, signal, () =>
      fsHelper.run('fillSource', args, { ...options, graceMs: FILL_GRACE_MS }),
    );
  } finally {
    await volumes.release([point.name], containerId);
  }
}

async function volumePoint(
  request: MountRequest,
  { permits, signal, volumes }: MountContext,
  undo: UndoStack,
): Promise<MountPoint> {
  const permit = permits?.find(({ name }) => name === request.source);
  const existed = volumes.has(request.source);
  const volume = await volumes.create({
    ...(request.source ? { name: request.source } : {}),
    ...(request.driver ? { driver: request.driver } : {}),
    labels: { ...request.labels },
    options: { ...request.driverOptions },
    stack: permit?.stack,
    isProvisional: true,
  });
  if (existed) requireSameOptions(request, volume);
  // A reported volume has data: another container used it, or its directory outlived the database.
  else
    undo.push(() => (volumes.stampOf(volume.name) ? undefined : volumes.remove(volume.name, true)));
  // The managers may not know this copy yet.
  const refusal = permit && copyRefusal(permit, volumes.stamps.get(volume.name)?.origin);
  if (refusal)
    throw new SwarmError(
      'SWM_FAILED_PRECONDITION',
      `volume ${volume.name} on this node ${refusal}`,
    );
  await volumes.checkMountable(volume.name, signal);
  return pointOf(request, {
    name: volume.name,
    source: join(volume.mountpoint, request.subpath),
    driver: volume.driver,
    anonymous: request.source === '',
  });
}

/** A mount without options takes the volume as it is. Values are not shown: they can hold passwords. */
function requireSameOptions({ driverOptions, target }: MountRequest, volume: VolumeInfo): void {
  if (Object.keys(driverOptions).length === 0) return;
  const differing = Object.keys({ ...driverOptions, ...volume.options }).filter(
    (key) => (driverOptions[key] ?? '') !== (volume.options[key] ?? ''),
  );
  if (differing.length === 0) return;
  throw new SwarmError(
    'SWM_CONFLICT',
    `volume ${volume.name} already exists with other driver options than the mount of ${target} (${differing.join(', ')}): use another volume name, or remove the volume`,
  );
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
  // A directory in a socket's place would also keep its server from listening there.
  const isSocket = [request.source, request.target].some(isSocketPath);
  if (request.createSource && !isSocket) {
    const { stamps } = volumes;
    const name = cleanPath(request.source);
    // An empty directory must not inherit the stamp of the data that was there.
    if (stamps.get(name) && !(await stamps.verify(name))) await stamps.remove(name);
    return fsHelper.run('createSource', source, options);
  }
  if (await fsHelper.run('probeSource', source, options)) return;
  const advice = isSocket ? `. ${missingSocketAdvice(request.source)}` : '';
  throw invalidMount(
    `bind source path does not exist: ${source.path}${advice}`,
    ' for type "bind"',
  );
}

function invalidMount(why: string, which = ''): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `invalid mount config${which}: ${why}`);
}
