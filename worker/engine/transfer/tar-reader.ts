import { SwarmError } from '../../../common/errors.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { notTar } from '../../runtime/image/tar-entries.ts';
import { ByteReader } from '../archive/byte-reader.ts';
import { checkExtents, type Extent, extentsOf, readSparseMap } from '../archive/sparse-file.ts';
import { aclFromText } from './acl-text.ts';
import { ZEROS } from './blocks.ts';
import { type Entry, type EntryType, quoted } from './entry.ts';
import {
  checksumOf,
  FIELDS,
  type Field,
  paddingOf,
  parseTime,
  TAR_BLOCK,
  TYPE_FLAGS,
  XATTR_PREFIX,
} from './tar-format.ts';

type Records = Map<string, string>;

/** Beside `TYPE_FLAGS`: pre-POSIX, contiguous and GNU sparse files. */
const FILE_FLAGS = ['', '7', 'S'];
/** GNU's long names, and the PAX records that they stand for. */
const LONG_NAMES: Readonly<Record<string, string>> = { L: 'path', K: 'linkpath' };
/** Where the headers of GNU's own sparse format keep their extents. */
const GNU_SPARSE = { first: [386, 4], further: [0, 21], realSizeAt: 483, pairBytes: 24 } as const;
const LINUX_XATTR = /^(security|system|trusted|user)\./;
const ID_MAX = 0xfffffffe;

export interface TarMember {
  readonly entry: Entry;
  /** The caller reads their data from `TarReader.data` before the next member. */
  readonly extents: readonly Extent[];
}

/** Reads POSIX and GNU archives strictly: one without its end marker is truncated. */
export class TarReader {
  readonly data: ByteReader;
  /** The records of global headers. */
  readonly globals: Records = new Map();

  constructor(input: AsyncIterable<Uint8Array>) {
    this.data = new ByteReader(input, () => damaged('it is truncated'));
  }

  async *members(): AsyncGenerator<TarMember> {
    let records: Records = new Map();
    let recordBytes = 0;
    // Global records stay in memory, so they count for every later entry.
    let globalBytes = 0;
    for (;;) {
      const header = await this.data.exactly(TAR_BLOCK);
      if (isZero(header)) return await this.#readEnd();
      if (numberOf(header, 'checksum') !== checksumOf(header)) throw damaged('invalid header');
      const flag = textOf(header, 'flag');
      if (['x', 'g', 'L', 'K'].includes(flag)) {
        const size = whole(numberOf(header, 'size'));
        recordBytes += size;
        if (flag === 'g') globalBytes += size;
        checkLimit(TRANSFER_LIMITS.record, 'archive entry', recordBytes);
        const text = (await this.data.exactly(size + paddingOf(size))).toString('latin1', 0, size);
        const key = LONG_NAMES[flag];
        if (key) records.set(key, text.replace(/\0.*/s, ''));
        else parseRecords(text, flag === 'g' ? this.globals : records);
        continue;
      }
      const member = await this.#member(header, records);
      yield member;
      await this.data.exactly(paddingOf(bytesIn(member.extents)));
      records = new Map();
      recordBytes = globalBytes;
    }
  }

  /** Reads to the end of the input, so that a compressed stream's checksum is verified. */
  async #readEnd(): Promise<void> {
    let rest = await this.data.exactly(TAR_BLOCK);
    while (isZero(rest)) {
      if (await this.data.isAtEnd()) return;
      rest = await this.data.take(ZEROS.length);
    }
    throw damaged('data follows its end marker');
  }

  async #member(header: Buffer, records: Records): Promise<TarMember> {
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
      sparse = { size, extents: await readSparseMap(this.data, name) };
    } else if (records.has('GNU.sparse.size')) {
      if (!map) throw unsupported(name, 'an obsolete sparse format', '--sparse-version=1.0');
      const size = Number(records.get('GNU.sparse.size'));
      sparse = { size, extents: extentsOf(map.split(',').map(Number)) };
    }
    const { extents, size } = sparse ?? { size: stored, extents: [{ offset: 0, length: stored }] };
    checkExtents(extents, { name, size });
    if (bytesIn(extents) > stored) throw damaged(`invalid sparse map for ${quoted(name)}`);
    return { entry: { ...entry, size }, extents };
  }

  async #gnuExtents(header: Buffer): Promise<Extent[]> {
    const { first, further, pairBytes } = GNU_SPARSE;
    const extents: Extent[] = [];
    for (let block = header; ; block = await this.data.exactly(TAR_BLOCK)) {
      const [start, count] = block === header ? first : further;
      const end = start + count * pairBytes;
      for (let at = start; at < end && block[at]; at += pairBytes) {
        extents.push({ offset: numberAt(block, at, 12), length: numberAt(block, at + 12, 12) });
      }
      if (!block[end]) return extents;
      if (!block[start]) throw damaged('invalid sparse map');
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
  const type = FILE_FLAGS.includes(flag) ? 'file' : types.find((one) => TYPE_FLAGS[one] === flag);
  if (!type) throw unsupported(name, `the unsupported type ${quoted(flag)}`, '--format=posix');
  const id = (key: 'uid' | 'gid') =>
    whole(Number(records.get(key) ?? numberOf(header, key)), ID_MAX);
  const mtime = parseTime(records.get('mtime') ?? `${numberOf(header, 'mtime')}`);
  if (mtime === undefined) throw damaged(`invalid time for ${quoted(name)}`);
  return {
    path: relativePath(name),
    type,
    mode: whole(numberOf(header, 'mode')) & 0o7777,
    uid: id('uid'),
    gid: id('gid'),
    mtime: `${mtime}`,
    size: 0,
    target: type === 'link' ? relativePath(linkname) : linkname,
    major: numberOf(header, 'major'),
    minor: numberOf(header, 'minor'),
    xattrs: xattrsOf(name, records),
  };
}

function xattrsOf(name: string, records: Records): Entry['xattrs'] {
  const xattrs = new Map<string, string>();
  for (const [key, value] of records) {
    const xattr = key.slice(XATTR_PREFIX.length).replace(/%25|%3D/g, decodeURIComponent);
    if (key.startsWith(XATTR_PREFIX) && LINUX_XATTR.test(xattr)) xattrs.set(xattr, value);
  }
  for (const kind of ['access', 'default']) {
    const text = records.get(`SCHILY.acl.${kind}`);
    const xattr = `system.posix_acl_${kind}`;
    if (!text || xattrs.has(xattr)) continue;
    const acl = aclFromText(text);
    if (!acl) throw unsupported(name, 'an ACL without numeric IDs', '--xattrs --no-acls');
    xattrs.set(xattr, acl);
  }
  return [...xattrs];
}

function relativePath(name: string): string {
  checkLimit(ARCHIVE_LIMITS.entryName, 'archive entry', name.length);
  const names = name.split('/').filter((one) => one !== '' && one !== '.');
  checkLimit(ARCHIVE_LIMITS.depth, 'archive entry', names.length + 1);
  if (!name.startsWith('/') && !names.includes('..')) return names.join('/');
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `archive path ${quoted(name)} is outside the volume`,
    {
      hint: 'Create the archive with relative paths: tar -C DIR -cf FILE .',
    },
  );
}

function parseRecords(text: string, into: Records): void {
  for (let at = 0; at < text.length; ) {
    const space = text.indexOf(' ', at);
    const end = at + Number(text.slice(at, space));
    const equals = text.indexOf('=', space);
    const isValid = at < space && space < equals && equals < end && text[end - 1] === '\n';
    if (!isValid) throw damaged('invalid PAX record');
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
  throw damaged('invalid number in a header');
}

const isZero = (bytes: Buffer): boolean => bytes.equals(ZEROS.subarray(0, bytes.length));
const bytesIn = (extents: readonly Extent[]): number =>
  extents.reduce((sum, { length }) => sum + length, 0);

export const damaged = (why: string): SwarmError => notTar(why, undefined);

function unsupported(name: string, what: string, flags: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `archive entry ${quoted(name)} has ${what}`, {
    hint: `Create a full archive with: tar ${flags}`,
  });
}
