import { mkdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { UndoStack } from '../../../common/async/undo.ts';
import { SwarmError } from '../../../common/errors.ts';
import { errorCode } from '../../../common/system-errors.ts';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import { unlessMissing } from '../../runtime/held-file.ts';
import { openRootfs, readOnlyMounts } from '../../runtime/rootfs.ts';
import type { MountPoint } from '../types.ts';
import { copyTree } from './copy-tree.ts';
import type { MountRequest } from './mounts.ts';
import type { Volumes } from './volumes.ts';

/** Creates the requested volumes, and checks or creates bind source directories. */
export async function makeMountPoints(
  requests: readonly MountRequest[],
  volumes: Volumes,
  undo: UndoStack,
): Promise<MountPoint[]> {
  const points: MountPoint[] = [];
  for (const request of requests) {
    if (request.type === 'volume') points.push(await volumePoint(request, volumes, undo));
    else {
      if (request.type === 'bind') await checkBindSource(request, volumes);
      points.push(pointOf(request, { source: request.source }));
    }
  }
  return points;
}

/**
 * Checks subpaths and populates volumes: as in Docker, the first container to mount an empty volume
 * copies the image's content at that path into it. `rootfs` is the container's.
 */
export async function prepareVolumes(
  requests: readonly MountRequest[],
  points: readonly MountPoint[],
  init: { rootfs: readonly Mount[]; volumes: Volumes; mountDir: string },
): Promise<void> {
  const { mountDir, rootfs, volumes } = init;
  for (const [index, { destination, name, source, type }] of points.entries()) {
    const { noCopy = false, subpath = '' } = requests[index] ?? {};
    if (subpath && !exists(volumes, source)) {
      throw invalidMount(`subpath ${subpath} of volume ${name} does not exist`);
    }
    if (type !== 'volume' || noCopy || subpath) continue;
    await volumes.fill(name, async (volume) => {
      const image = openRootfs(readOnlyMounts(rootfs), mountDir);
      const content = unlessMissing(() => image.directory(destination));
      try {
        if (content) await copyTree(content, volume);
      } finally {
        content?.close();
        image.close();
      }
    });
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

async function checkBindSource(request: MountRequest, volumes: Volumes): Promise<void> {
  const { createSource, source } = request;
  if (exists(volumes, source)) return;
  if (createSource) return makeSource(volumes, source);
  throw invalidMount(`bind source path does not exist: ${source}`, ' for type "bind"');
}

/** Also creates parent directories. Symlinks inside a volume cannot escape it. */
async function makeSource(volumes: Volumes, path: string): Promise<void> {
  if (exists(volumes, path)) return;
  await makeSource(volumes, dirname(path));
  const parent = volumes.hold(dirname(path));
  try {
    await mkdir(parent.child(basename(path)));
  } catch (error) {
    const message = `error while creating mount source path '${path}': ${errorCode(error)}`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, { cause: error });
  } finally {
    parent.close();
  }
}

function exists(volumes: Volumes, path: string): boolean {
  const file = unlessMissing(() => volumes.hold(path));
  file?.close();
  return file !== undefined;
}

function invalidMount(why: string, which = ''): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `invalid mount config${which}: ${why}`);
}
