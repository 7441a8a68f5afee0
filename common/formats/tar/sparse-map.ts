import type { ByteReader } from '../../async/byte-reader.ts';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { ARCHIVE_LIMITS } from '../../limits/image.ts';
import { quoted } from './entry.ts';
import { TAR_BLOCK } from './format.ts';

/** A data region between holes, in bytes. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
}

export const bytesIn = (extents: readonly Extent[]): number =>
  extents.reduce((sum, { length }) => sum + length, 0);

/** The map is the extent count, then each offset and length, padded to whole blocks. */
export async function readSparseMap(data: ByteReader, name: string): Promise<Extent[]> {
  const blocks: Buffer[] = [];
  let lines = 0;
  let wanted = 1;
  while (lines < wanted) {
    const block = await data.exactly(TAR_BLOCK);
    blocks.push(block);
    lines += block.filter((byte) => byte === 0x0a).length;
    if (blocks.length === 1) wanted = 1 + 2 * Number.parseInt(block.toString('latin1'), 10);
    if (Number.isNaN(wanted) || blocks.length * TAR_BLOCK > ARCHIVE_LIMITS.sparseMap.max)
      throw damaged(name);
  }
  const text = Buffer.concat(blocks).toString('latin1').split('\n');
  return extentsOf(text.slice(1, wanted).map(Number));
}

/** Parses a flat list of offset and length pairs. */
export function extentsOf(numbers: readonly number[]): Extent[] {
  return numbers.flatMap((offset, i) =>
    i % 2 === 0 ? [{ offset, length: numbers[i + 1] ?? Number.NaN }] : [],
  );
}

export function checkExtents(extents: readonly Extent[], name: string, size: number): void {
  let end = 0;
  for (const { offset, length } of extents) {
    if (!Number.isSafeInteger(offset + length) || offset < end || length < 0) throw damaged(name);
    end = offset + length;
  }
  if (!Number.isSafeInteger(size) || end > size) throw damaged(name);
}

function damaged(name: string): SwarmError {
  const message = `the archive is damaged: invalid sparse map for ${quoted(name)}`;
  return invalid(message);
}
