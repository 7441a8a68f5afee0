import { readdir } from 'node:fs/promises';
import type { Mount } from '../../../../proto/gen/containerd/types.ts';
import type { AccountFiles } from '../../../runtime/oci/user.ts';
import {
  accountFiles,
  openRootfs,
  parentMounts,
  readOnlyMounts,
  upperLayer,
} from '../../../runtime/rootfs.ts';
import { MARKER_FILE } from './marker-file.ts';

const IMAGES_MAX = 100;
const TEXT_MAX = 64 * 1024;

/**
 * Reads containers' passwd and group files. That requires mounting the rootfs, the slowest part of
 * preparing a start, so the files are cached per image.
 */
export class Accounts {
  /** Keyed by the layer directories, which containerd never reuses. */
  readonly #ofImages = new Map<string, AccountFiles>();

  /** Reads the files of a stopped container. `mountDir` is created temporarily. */
  async read(rootfs: readonly Mount[], mountDir: string): Promise<AccountFiles> {
    const image = (await isUnchanged(rootfs)) ? layersBelow(rootfs) : '';
    const known = this.#ofImages.get(image);
    if (known) return known;
    const root = openRootfs(readOnlyMounts(rootfs), mountDir);
    try {
      const files = await accountFiles(root);
      if (image) this.#remember(image, files);
      return files;
    } finally {
      root.close();
    }
  }

  #remember(image: string, files: AccountFiles): void {
    if (files.passwd.length + files.group.length > TEXT_MAX) return;
    this.#ofImages.set(image, files);
    const [oldest] = this.#ofImages.keys();
    if (this.#ofImages.size > IMAGES_MAX && oldest) this.#ofImages.delete(oldest);
  }
}

/** Whether the writable layer has only the marker file, as it does before the first start. */
async function isUnchanged(rootfs: readonly Mount[]): Promise<boolean> {
  const layer = upperLayer(rootfs);
  return layer !== undefined && (await readdir(layer)).every((name) => `/${name}` === MARKER_FILE);
}

/** '' for an image without layers. */
function layersBelow(rootfs: readonly Mount[]): string {
  return (parentMounts(rootfs) ?? []).flatMap((one) => [one.source, ...one.options]).join();
}
