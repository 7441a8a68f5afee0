import { type FileHandle, open } from 'node:fs/promises';
import { SwarmError } from '../../../common/errors.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';

const BLOCK = 512;

/** A piece that has data; between them are holes. Bytes. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
}

export interface SparseMap {
  /** For messages. */
  readonly name: string;
  /** Bytes, with the holes. */
  readonly size: number;
  /** Without them the data begin with the map, as lines of text. */
  readonly extents?: readonly Extent[];
}

/** Writes the pieces of an archive's sparse file to their places in the empty file `path`. */
export async function writeSparse(
  path: string,
  bytes: AsyncIterable<Buffer>,
  map: SparseMap,
): Promise<void> {
  const data = new Data(bytes, map.name);
  const extents = map.extents ?? (await readMap(data, map.name));
  check(extents, map);
  const file = await open(path, 'r+');
  try {
    for (const extent of extents) await copy(data, file, extent);
    await file.truncate(map.size);
  } finally {
    await file.close();
  }
}

async function copy(data: Data, file: FileHandle, { offset, length }: Extent): Promise<void> {
  for (let done = 0; done < length; ) {
    const part = await data.take(length - done);
    await file.write(part, 0, part.length, offset + done);
    done += part.length;
  }
}

/** How many pieces, and the offset and length of each; filled up to whole blocks. */
async function readMap(data: Data, name: string): Promise<Extent[]> {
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

/** From offset, length, offset, length, … */
export function extentsOf(numbers: readonly number[]): Extent[] {
  return numbers.flatMap((offset, i) =>
    i % 2 === 0 ? [{ offset, length: numbers[i + 1] ?? Number.NaN }] : [],
  );
}

function check(extents: readonly Extent[], { name, size }: SparseMap): void {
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

/** Bytes that come in pieces of any size. */
class Data {
  readonly #source: AsyncIterator<Buffer>;
  readonly #name: string;
  #left: Buffer = Buffer.alloc(0);

  constructor(bytes: AsyncIterable<Buffer>, name: string) {
    this.#source = bytes[Symbol.asyncIterator]();
    this.#name = name;
  }

  /** From one byte to `max`. */
  async take(max: number): Promise<Buffer> {
    while (this.#left.length === 0) {
      const { done, value } = await this.#source.next();
      if (done) throw damaged(this.#name);
      this.#left = value;
    }
    const part = this.#left.subarray(0, max);
    this.#left = this.#left.subarray(part.length);
    return part;
  }

  async exactly(length: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    for (let got = 0; got < length; got += parts.at(-1)?.length ?? 0) {
      parts.push(await this.take(length - got));
    }
    return Buffer.concat(parts);
  }
}
