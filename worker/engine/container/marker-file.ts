import { join } from 'node:path';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import { upperLayer } from '../../runtime/rootfs.ts';
import { writeSmallFile } from './small-file.ts';

/** Entrypoints and libraries test for this file to learn that they run in a container. */
export const MARKER_FILE = '/.dockerenv';

/** `rootfs` is new, and nothing has mounted it yet. */
export async function writeMarkerFile(rootfs: readonly Mount[]): Promise<void> {
  const upper = upperLayer(rootfs);
  if (upper) await writeSmallFile(join(upper, MARKER_FILE), '', { flag: 'wx', mode: 0o755 });
}
