import type { StatsFs } from 'node:fs';
import { binarySize } from '../../../common/docker/units.ts';
import { SwarmError } from '../../../common/errors.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';

export type DiskStats = Pick<StatsFs, 'bavail' | 'blocks' | 'bsize' | 'ffree' | 'files'>;

/** Snapshots leave this share of a filesystem free, or `HEADROOM_MAX` of a large one. */
const HEADROOM_SHARE = 1 / 10;
const HEADROOM_MAX: TreeSize = { bytes: 4 * 1024 ** 3, files: 50_000 };
const HINT =
  'Free disk space on the node. Snapshots need far less on a filesystem with reflinks, such as XFS or btrfs.';

/** Throws unless the headroom remains after `needed` is allocated. */
export function checkSpace(disk: DiskStats, needed: TreeSize): void {
  for (const { format, free, headroom, key, name } of resourcesOf(disk)) {
    const wanted = Math.max(0, needed[key]);
    if (free - wanted >= headroom) continue;
    const need = wanted > 0 ? `it needs ${format(wanted)} more, ` : '';
    const message = `not enough ${name} for a snapshot: ${need}${format(free)} are free, and ${format(headroom)} must stay free`;
    throw new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { hint: HINT });
  }
}

/** The reason to evict snapshots, once half of the headroom is used. */
export function diskPressure(disk: DiskStats): SwarmError | undefined {
  const low = resourcesOf(disk).find(({ free, headroom }) => free < headroom / 2);
  if (!low) return undefined;
  const message = `the snapshot was evicted because the node is low on ${low.name}: ${low.format(low.free)} are free`;
  return new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { hint: HINT });
}

/** A filesystem that does not count inodes reports a total of 0, and so needs no headroom. */
function resourcesOf({ bavail, blocks, bsize, ffree, files }: DiskStats) {
  const resource = (key: keyof TreeSize, free: number, total: number) => ({
    key,
    free: total > 0 ? free : Number.POSITIVE_INFINITY,
    headroom: Math.min(HEADROOM_MAX[key], Math.floor(total * HEADROOM_SHARE)),
  });
  return [
    {
      ...resource('bytes', bavail * bsize, blocks * bsize),
      name: 'disk space',
      format: binarySize,
    },
    { ...resource('files', ffree, files), name: 'inodes', format: String },
  ];
}
