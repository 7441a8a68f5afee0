import type { StatsFs } from 'node:fs';
import { SwarmError } from '../../../common/errors.ts';
import type { TreeSize } from './tree-summary.ts';

const MIB = 1024 * 1024;
/** Disk space that a transfer leaves free, or `SPARE_SHARE` of a small filesystem. */
const SPARE_BYTES = 256 * MIB;
const SPARE_SHARE = 1 / 20;

/** Throws unless the filesystem can grow by `growth`. */
export function checkSpace(
  { bavail, blocks, bsize, ffree, files }: StatsFs,
  subject: string,
  growth: TreeSize,
): void {
  const lacking = (resource: string, needed: number | string, free: number | string) => {
    const message = `not enough ${resource} for ${subject}: ${needed} needed, ${free} free`;
    const hint = 'Free disk space there, or choose another node.';
    return new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { hint });
  };
  const free = bavail * bsize;
  const needed = growth.bytes + Math.min(SPARE_BYTES, blocks * bsize * SPARE_SHARE);
  const mib = (bytes: number) => `${Math.ceil(bytes / MIB)} MiB`;
  if (needed > free) throw lacking('disk space', mib(needed), mib(free));
  // Some filesystems do not count inodes.
  if (files > 0 && growth.files > ffree) throw lacking('inodes', growth.files, ffree);
}

/** Passes `input` on, and calls `check` once per MiB: other writers share the disk. */
export async function* checkingSpace(
  input: AsyncIterable<Buffer>,
  check: () => void,
): AsyncGenerator<Buffer> {
  let unchecked = 0;
  for await (const chunk of input) {
    unchecked += chunk.length;
    if (unchecked >= MIB) {
      unchecked = 0;
      check();
    }
    yield chunk;
  }
}
