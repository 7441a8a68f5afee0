import { type FileHandle, open } from 'node:fs/promises';
import { SwarmError } from '../../../common/errors.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { ByteReader } from './byte-reader.ts';

const BLOCK = 512;

/** A data region between holes, in bytes. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
}

export interface SparseMap {
  /** For error messages. */
  readonly name: string;
  /** In bytes, including holes. */
  readonly size: number;
  /** If absent, the data starts with the sparse map as lines of text. */
  readonly extents?: readonly Extent[];
}

/** Writes the extents of a sparse entry at their offsets in the empty file `path`. */
export async function writeSparse(
  path: string,
  bytes: AsyncIterable<Buffer>,
  map: SparseMap,
): Promise<void> {
  const data = new ByteReader(bytes, () => damaged(map.name));
  const extents = map.extents ?? (await readSparseMap(data, map.name));
  checkExtents(extents, map);
  const file = await open(path, 'r+');
  try {
    for (const extent of extents) await copy(data, file, extent);
    await file.truncate(map.size);
  } finally {
    await file.close();
  }
}

async function copy(data: ByteReader, file: FileHandle, { offset, length }: Extent): Promise<void> {
  for (let done = 0; done < length; ) {
    const part = await data.take(length - done);
    await file.write(part, 0, part.length, offset + done);
    done += part.length;
  }
}

/** The map is the extent count, then each offset and length, padded to whole blocks. */
export async function readSparseMap(data: ByteReader, name: string): Promise<Extent[]> {
  const blocks: Buffer[] = [];
  let lines = 0;
  let wanted = 1;
  while (lines < wanted) {
    const block = await data.exactly(BLOCK);
    blocks.push(block);
    lines += block.filter((byte) => byte === 0x0a).length;
    if (blocks.length === 1) wanted = 1 + 2 * Number.parseInt(block.toString('latin1'), 10);
    if (Number.isNaN(wanted) || blocks.length * BLOCK > ARCHIVE_LIMITS.sparseMap.max)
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

export function checkExtents(extents: readonly Extent[], { name, size }: SparseMap): void {
  let end = 0;
  for (const { offset, length } of extents) {
    if (!Number.isSafeInteger(offset + length) || offset < end || length < 0) throw damaged(name);
    end = offset + length;
  }
  if (!Number.isSafeInteger(size) || end > size) throw damaged(name);
}

function damaged(name: string): SwarmError {
  const message = `the archive is damaged: invalid sparse map for "${name}"`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message);
}
