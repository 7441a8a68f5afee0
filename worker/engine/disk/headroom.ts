// Writes that cannot be repeated after a full disk reclaim space while they run.
import type { StatsFs } from 'node:fs';
import type { Reclaimer } from './reclaimer.ts';

/** The smaller of these is kept free. */
const FREE_SHARE = 1 / 10;
const FREE_BYTES = 2 ** 29;
const CHECK_BYTES = 2 ** 20;

export function hasHeadroom({ bavail, blocks, bsize }: StatsFs): boolean {
  return bavail * bsize >= Math.min(FREE_BYTES, blocks * bsize * FREE_SHARE);
}

/** Passes on a stream that its reader stores. */
export async function* withHeadroom(
  reclaimer: Pick<Reclaimer, 'reclaim'>,
  source: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  let unchecked = CHECK_BYTES;
  let isExhausted = false;
  for await (const chunk of source) {
    unchecked += chunk.length;
    if (unchecked >= CHECK_BYTES && !isExhausted) {
      unchecked = 0;
      let suffices = true;
      const hasRemoved: boolean = await reclaimer.reclaim((disk) => {
        suffices = hasHeadroom(disk);
        return suffices;
      });
      isExhausted = !suffices && !hasRemoved;
    }
    yield chunk;
  }
}
