import type { StatsFs } from 'node:fs';
import { SwarmError } from '../../../../common/base/errors.ts';
import { binarySize } from '../../../../common/formats/units.ts';
import { FREE_VOLUME_SPACE } from '../../../../common/remedies/disk-space.ts';
import type { TreeSize } from './tree-summary.ts';

const MIB = 1024 * 1024;

export const NO_GROWTH: TreeSize = { bytes: 0, files: 0 };

export type DiskStats = Pick<StatsFs, 'bavail' | 'blocks' | 'bsize' | 'ffree' | 'files'>;

/** What stays free: `share` of a filesystem, up to `max`. */
export interface Headroom {
  readonly share: number;
  readonly max: TreeSize;
  readonly hint: string;
}

/** For moves and restores, which a user has asked for. */
const TRANSFER_HEADROOM: Headroom = {
  share: 1 / 20,
  max: { bytes: 256 * MIB, files: 0 },
  hint: FREE_VOLUME_SPACE,
};

/** For snapshots and standby copies, which grow unattended beside live volumes. */
export const BACKGROUND_HEADROOM: Headroom = {
  share: 1 / 10,
  max: { bytes: 4096 * MIB, files: 50_000 },
  hint: FREE_VOLUME_SPACE,
};

interface Resource {
  readonly key: keyof TreeSize;
  readonly name: string;
  readonly free: number;
  readonly reserved: number;
  readonly format: (amount: number) => string;
}

/** Throws unless the headroom remains after the filesystem grows by `growth`. */
export function checkSpace(
  disk: DiskStats,
  subject: string,
  growth: TreeSize,
  headroom = TRANSFER_HEADROOM,
): void {
  for (const { format, free, key, name, reserved } of resourcesOf(disk, headroom)) {
    const wanted = Math.max(0, growth[key]);
    if (free - wanted >= reserved) continue;
    const need = wanted > 0 ? `it needs ${format(wanted)} more, ` : '';
    const reserve = reserved > 0 ? `, and ${format(reserved)} must stay free` : '';
    const message = `not enough ${name} for ${subject}: ${need}${format(free)} are free${reserve}`;
    throw new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { hint: headroom.hint });
  }
}

export function fits(disk: DiskStats, growth: TreeSize): boolean {
  return resourcesOf(disk, TRANSFER_HEADROOM).every(
    ({ free, key, reserved }) => free - growth[key] >= reserved,
  );
}

/** A filesystem that does not count inodes reports a total of 0, and so needs no headroom. */
export function resourcesOf(
  { bavail, blocks, bsize, ffree, files }: DiskStats,
  { max, share }: Headroom,
): Resource[] {
  const resource = (key: keyof TreeSize, free: number, total: number) => ({
    key,
    free: total > 0 ? free : Number.POSITIVE_INFINITY,
    reserved: Math.min(max[key], Math.floor(total * share)),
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

/** Passes `input` on, and calls `check` once per `everyBytes`: other writers share the disk. */
export async function* checkingSpace(
  input: AsyncIterable<Buffer>,
  check: () => unknown,
  everyBytes: number = MIB,
): AsyncGenerator<Buffer> {
  let unchecked = 0;
  for await (const chunk of input) {
    unchecked += chunk.length;
    if (unchecked >= everyBytes) {
      unchecked = 0;
      await check();
    }
    yield chunk;
  }
}
