import type { FileHandle } from 'node:fs/promises';
import { ByteReader } from '../../async/byte-reader.ts';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { ARCHIVE_LIMITS } from '../../limits/image.ts';
import { checkLimit } from '../../limits/limit.ts';
import { type Entry, type EntryType, quoted } from './entry.ts';
import {
  checksumOf,
  FIELDS,
  type Field,
  notTar,
  paddingOf,
  parseTime,
  TAR_BLOCK,
  TYPE_FLAGS,
  XATTR_PREFIX,
} from './format.ts';
import { bytesIn, checkExtents, type Extent, extentsOf, readSparseMap } from './sparse-map.ts';

type Records = Map<string, string>;

/** Beside `TYPE_FLAGS`: pre-POSIX, contiguous and GNU sparse files. */
const FILE_FLAGS = ['', '7', 'S'];
/** GNU's long names, and the PAX records that they stand for. */
const LONG_NAMES: Readonly<Record<string, string>> = { L: 'path', K: 'linkpath' };
/** Where the headers of GNU's own sparse format keep their extents. */
const GNU_SPARSE = { first: [386, 4], further: [0, 21], realSizeAt: 483, pairBytes: 24 } as const;
const LINUX_XATTR = /^(security|system|trusted|user)\./;
const ZEROS = Buffer.alloc(TAR_BLOCK);
const ID_MAX = 0xfffffffe;

export interface TarMember {
  readonly entry: Entry;
  /** Its PAX records. */
  readonly records: ReadonlyMap<string, string>;
  readonly extents: readonly Extent[];
  /** The data of the extents. What is unread when the next member is requested is skipped. */
  readonly content: AsyncIterable<Buffer>;
  /** Instead of `content`: the same data, with each chunk's offset in the file. */
  readonly chunks: AsyncIterable<readonly [chunk: Buffer, offset: number]>;
  /** The offset in the archive after this member and its padding. */
  readonly end: number;
}

/** Writes the data of a regular file into the empty `file`, keeping its holes, and closes it. */
export async function writeContent(
  file: FileHandle,
  { chunks, entry, extents }: TarMember,
): Promise<void> {
  try {
    for await (const [chunk, offset] of chunks) {
      for (let done = 0; done < chunk.length; ) {
        done += (await file.write(chunk, done, chunk.length - done, offset + done)).bytesWritten;
      }
    }
    if (bytesIn(extents) < entry.size) await file.truncate(entry.size);
  } finally {
    await file.close();
  }
}

export interface TarReaderOptions {
  /**
   * Accepts an archive without an end marker, or with entries after it. The `docker build` of a
   * Dockerfile outside the context ends its archive with the last byte of the last file.
   */
  readonly isLenient?: boolean;
}

/** Reads POSIX and GNU archives. Throws SWM_INVALID_ARGUMENT. The caller closes the input. */
export class TarReader {
  /** The records of global headers. */
  readonly globals: Records = new Map();
  readonly #data: ByteReader;
  readonly #isLenient: boolean;

  constructor(input: AsyncIterable<Uint8Array>, { isLenient = false }: TarReaderOptions = {}) {
    this.#isLenient = isLenient;
    this.#data = new ByteReader(input, truncated);
  }

  async *members(): AsyncGenerator<TarMember> {
    let records: Records = new Map();
    let recordBytes = 0;
    // Global records stay in memory, so they count for every later entry.
    let globalBytes = 0;
    for (let header = await this.#nextHeader(); header; header = await this.#nextHeader()) {
      const flag = textOf(header, 'flag');
      if (['x', 'g', 'L', 'K'].includes(flag)) {
        const size = whole(numberOf(header, 'size'));
        recordBytes += size;
        if (flag === 'g') globalBytes += size;
        checkLimit(ARCHIVE_LIMITS.records, 'archive entry', recordBytes);
        const text = (await this.#data.exactly(size + paddingOf(size))).toString('latin1', 0, size);
        const key = LONG_NAMES[flag];
        if (key) records.set(key, text.replace(/\0.*/s, ''));
        else parseRecords(text, flag === 'g' ? this.globals : records);
        continue;
      }
      const { entry, extents } = await this.#member(header, records);
      const dataEnd = this.#data.position + bytesIn(extents);
      const content = this.#data.until(dataEnd);
      const chunks = this.#chunks(extents);
      yield { entry, records, extents, content, chunks, end: dataEnd + paddingOf(dataEnd) };
      // Waits for a read that the consumer has abandoned.
      await content.return();
      for await (const _ of this.#data.until(dataEnd));
      await this.#data.atMost(paddingOf(dataEnd));
      records = new Map();
      recordBytes = globalBytes;
    }
    if (records.size > 0) throw truncated();
  }

  /** Undefined at the end of the archive. */
  async #nextHeader(): Promise<Buffer | undefined> {
    let block = await this.#data.atMost(TAR_BLOCK);
    for (; isZero(block); block = await this.#data.atMost(TAR_BLOCK)) {
      if (!this.#isLenient) await this.#readEnd();
      if (await this.#data.isAtEnd()) return undefined;
    }
    if (block.length < TAR_BLOCK) throw truncated();
    if (numberOf(block, 'checksum') !== checksumOf(block)) throw notTar('invalid header');
    return block;
  }

  async *#chunks(extents: readonly Extent[]): TarMember['chunks'] {
    for (const { offset, length } of extents) {
      for (let done = 0; done < length; ) {
        const chunk = await this.#data.take(length - done);
        yield [chunk, offset + done];
        done += chunk.length;
      }
    }
  }

  /** Reads to the end of the input, so that a compressed stream's checksum is verified. */
  async #readEnd(): Promise<void> {
    let rest = await this.#data.exactly(TAR_BLOCK);
    while (isZero(rest)) {
      if (await this.#data.isAtEnd()) return;
      rest = await this.#data.take(ZEROS.length);
    }
    throw notTar('data follows its end marker');
  }

  async #member(header: Buffer, records: Records): Promise<Pick<TarMember, 'entry' | 'extents'>> {
    const entry = entryOf(header, records);
    if (entry.type !== 'file') return { entry, extents: [] };
    const stored = whole(Number(records.get('size') ?? numberOf(header, 'size')));
    const name = entry.path;
    let sparse: { size: number; extents: readonly Extent[] } | undefined;
    const map = records.get('GNU.sparse.map');
    if (textOf(header, 'flag') === 'S') {
      const size = numberAt(header, GNU_SPARSE.realSizeAt, 12);
      sparse = { size, extents: await this.#gnuExtents(header) };
    } else if (records.get('GNU.sparse.major') === '1') {
      const size = Number(records.get('GNU.sparse.realsize'));
      sparse = { size, extents: await readSparseMap(this.#data, name) };
    } else if (records.has('GNU.sparse.size')) {
      if (!map) throw unsupported(name, 'an unsupported sparse format', '--sparse-version=1.0');
      const size = Number(records.get('GNU.sparse.size'));
      sparse = { size, extents: extentsOf(map.split(',').map(Number)) };
    }
    const { extents, size } = sparse ?? { size: stored, extents: [{ offset: 0, length: stored }] };
    checkExtents(extents, name, size);
    if (bytesIn(extents) > stored) throw notTar(`invalid sparse map for ${quoted(name)}`);
    return { entry: { ...entry, size }, extents };
  }

  async #gnuExtents(header: Buffer): Promise<Extent[]> {
    const { first, further, pairBytes } = GNU_SPARSE;
    const extents: Extent[] = [];
    for (let block = header; ; block = await this.#data.exactly(TAR_BLOCK)) {
      const [start, count] = block === header ? first : further;
      const end = start + count * pairBytes;
      for (let at = start; at < end && block[at]; at += pairBytes) {
        extents.push({ offset: numberAt(block, at, 12), length: numberAt(block, at + 12, 12) });
      }
      if (!block[end]) return extents;
      if (!block[start]) throw notTar('invalid sparse map');
      checkLimit(ARCHIVE_LIMITS.sparseMap, 'archive entry', extents.length * pairBytes);
    }
  }
}

function entryOf(header: Buffer, records: Records): Entry {
  // GNU's format has other fields in place of the prefix.
  const prefix = textOf(header, 'magic') === 'ustar' ? textOf(header, 'prefix') : '';
  const shortName = `${prefix && `${prefix}/`}${textOf(header, 'name')}`;
  const name = records.get('GNU.sparse.name') ?? records.get('path') ?? shortName;
  const linkname = records.get('linkpath') ?? textOf(header, 'linkname');
  const flag = textOf(header, 'flag');
  const types = Object.keys(TYPE_FLAGS) as EntryType[];
  // Before POSIX, only the slash marked a directory.
  const plain = name.endsWith('/') ? 'directory' : 'file';
  const type = FILE_FLAGS.includes(flag) ? plain : types.find((one) => TYPE_FLAGS[one] === flag);
  if (!type) throw unsupported(name, `the unsupported type ${quoted(flag)}`, '--format=posix');
  const id = (key: 'uid' | 'gid') =>
    whole(Number(records.get(key) ?? numberOf(header, key)), ID_MAX);
  const mtime = parseTime(records.get('mtime') ?? `${numberOf(header, 'mtime')}`);
  if (mtime === undefined) throw notTar(`invalid time for ${quoted(name)}`);
  return {
    path: checkedName(name),
    type,
    mode: whole(numberOf(header, 'mode')) & 0o7777,
    uid: id('uid'),
    gid: id('gid'),
    mtime: `${mtime}`,
    size: 0,
    target: checkedName(linkname),
    major: numberOf(header, 'major') || 0,
    minor: numberOf(header, 'minor') || 0,
    xattrs: xattrsOf(records),
  };
}

function xattrsOf(records: Records): Entry['xattrs'] {
  const xattrs = new Map<string, string>();
  for (const [key, value] of records) {
    const xattr = key.slice(XATTR_PREFIX.length).replace(/%25|%3D/g, decodeURIComponent);
    if (key.startsWith(XATTR_PREFIX) && LINUX_XATTR.test(xattr)) xattrs.set(xattr, value);
  }
  return [...xattrs];
}

function checkedName(name: string): string {
  checkLimit(ARCHIVE_LIMITS.entryName, 'archive entry', name.length);
  if (name.includes('\0')) throw notTar(`invalid name ${quoted(name)}`);
  return name;
}

function parseRecords(text: string, into: Records): void {
  for (let at = 0; at < text.length; ) {
    const space = text.indexOf(' ', at);
    const end = at + Number(text.slice(at, space));
    const equals = text.indexOf('=', space);
    const isValid = at < space && space < equals && equals < end && text[end - 1] === '\n';
    if (!isValid) throw notTar('invalid PAX record');
    into.set(text.slice(space + 1, equals), text.slice(equals + 1, end - 1));
    at = end;
  }
}

function textOf(header: Buffer, field: Field): string {
  const [at, length] = FIELDS[field];
  return header.toString('latin1', at, at + length).replace(/\0.*/s, '');
}

function numberOf(header: Buffer, field: Field): number {
  const [at, length] = FIELDS[field];
  return numberAt(header, at, length);
}

/** Octal, or GNU's signed base 256 if the first bit is set. */
function numberAt(block: Buffer, at: number, length: number): number {
  if (block.readUInt8(at) & 0x80) {
    return Number(
      BigInt.asIntN(8 * length - 1, BigInt(`0x${block.toString('hex', at, at + length)}`)),
    );
  }
  return Number(
    `0o0${block
      .toString('latin1', at, at + length)
      .replace(/\0.*/s, '')
      .trim()}`,
  );
}

function whole(value: number, max = Number.MAX_SAFE_INTEGER): number {
  if (Number.isInteger(value) && value >= 0 && value <= max) return value;
  throw notTar('invalid number in a header');
}

const truncated = (): SwarmError => notTar('it is truncated');
const isZero = (bytes: Buffer): boolean => bytes.equals(ZEROS.subarray(0, bytes.length));

export function unsupported(name: string, what: string, flags: string): SwarmError {
  return invalid(
    `archive entry ${quoted(name)} has ${what}`,
    `Create a full archive with: tar ${flags}`,
  );
}
