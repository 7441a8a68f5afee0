import { join } from 'node:path';
import type { UndoStack } from '../../../common/async/undo.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { chainIds } from '../../runtime/image/store/unpack.ts';
import { mountRootfs, readOnlyMounts, unmountRootfs } from '../../runtime/rootfs.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { MountPoint } from '../types.ts';

export interface ImageMountInit {
  readonly containerId: string;
  /** The container's directory. */
  readonly dir: string;
  readonly snapshot: Parameters<Runtime['snapshots']['prepare']>[2];
}

/** Resolves an image mount and takes a snapshot, which keeps the layers even after `rmi --force`. */
export async function prepareImageMount(
  runtime: Runtime,
  init: ImageMountInit & { reference: string; index: number },
  undo: UndoStack,
): Promise<NonNullable<MountPoint['image']>> {
  const image = await runtime.images.resolve(init.reference).catch((error: unknown) => {
    if (!isSwarmError(error, 'SWM_NOT_FOUND')) throw error;
    // On a 404 the CLI would pull the container's own image.
    const hint = 'The source of an image mount is not pulled automatically: pull it first.';
    throw new SwarmError('SWM_INVALID_ARGUMENT', error.message, { hint });
  });
  const name = `image-${init.index}`;
  const snapshot = `${init.containerId}/${name}`;
  const parent = chainIds(image.config.rootfs.diff_ids).at(-1) ?? '';
  undo.push(() => runtime.snapshots.remove(snapshot));
  await runtime.snapshots.prepare(snapshot, parent, init.snapshot);
  return { id: image.id, snapshot, root: join(init.dir, name) };
}

/** The id of the container that owns the snapshot `key`: its rootfs or an image mount. */
export const snapshotOwner = (key: string): string => key.split('/', 1)[0] as string;

/** Mounts the images of `points` while `action` bind-mounts them elsewhere. */
export async function withImagesMounted<T>(
  { snapshots }: Runtime,
  points: readonly MountPoint[],
  action: () => Promise<T>,
): Promise<T> {
  const mounted: string[] = [];
  try {
    for (const { image } of points) {
      if (!image) continue;
      mountRootfs(readOnlyMounts(await snapshots.mounts(image.snapshot)), image.root);
      mounted.push(image.root);
    }
    return await action();
  } finally {
    for (const root of mounted) unmountRootfs(root);
  }
}

export async function removeImageMounts(
  { snapshots }: Runtime,
  points: readonly MountPoint[],
): Promise<void> {
  for (const { image } of points) if (image) await snapshots.remove(image.snapshot);
}
