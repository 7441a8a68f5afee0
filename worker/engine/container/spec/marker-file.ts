import { closeSync, open } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Mount } from '../../../../proto/gen/containerd/types.ts';
import { upperLayer } from '../../../runtime/rootfs.ts';

/** Entrypoints and libraries test for this file to learn that they run in a container. */
export const MARKER_FILE = '/.dockerenv';

const openFile = promisify(open);

/** `rootfs` is new, and nothing has mounted it yet. */
export async function writeMarkerFile(rootfs: readonly Mount[]): Promise<void> {
  const upper = upperLayer(rootfs);
  // Closing an empty file does not touch the disk.
  if (upper) closeSync(await openFile(join(upper, MARKER_FILE), 'wx', 0o755));
}
