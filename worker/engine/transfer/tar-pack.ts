import { closeSync, constants, openSync } from 'node:fs';
import type { Extent } from '../archive/sparse-file.ts';
import { BLOCK_BYTES, dataExtents, readInto } from './blocks.ts';
import { bytesOf, describe, type Entry, type OpenEntry } from './entry.ts';
import {
  checksumOf,
  FIELDS,
  type Field,
  formatTime,
  LABELS_COMMENT,
  paddingOf,
  TAR_BLOCK,
  TYPE_FLAGS,
  XATTR_PREFIX,
} from './tar-format.ts';
import { walk } from './walk.ts';

type PaxRecords = (readonly [key: string, value: string])[];

/** Keeps a sparse map below `ARCHIVE_LIMITS.sparseMap`, at 34 bytes an extent. */
const EXTENTS_MAX = 50_000;

/** A POSIX tar of `dir`, with GNU tar's records for sparse files and extended attributes. */
export function* packVolume(
  dir: string,
  labels: Readonly<Record<string, string>>,
): Generator<Buffer> {
  const comment = Buffer.from(`${LABELS_COMMENT}${JSON.stringify(labels)}`).toString('latin1');
  yield paxHeader('g', [['comment', comment]]);
  for (const found of walk(dir)) {
    if (found.type === 'file') yield* packFile(found);
    else yield headersOf(describe(found), 0, []);
  }
  yield Buffer.alloc(2 * TAR_BLOCK);
}

/** A file that shrinks meanwhile is padded with zeros; one that grows is cut at its earlier size. */
function* packFile(found: OpenEntry): Generator<Buffer> {
  const entry = describe(found);
  const fd = openSync(found.file.path, constants.O_RDONLY);
  try {
    const extents = coalesced([...dataExtents(fd, entry.size)]);
    const stored = extents.reduce((sum, { length }) => sum + length, 0);
    if (stored === entry.size) yield headersOf(entry, stored, []);
    else yield sparseHeaders(entry, extents, stored);
    for (const { offset, length } of extents) {
      for (let done = 0; done < length; done += BLOCK_BYTES) {
        const data = Buffer.alloc(Math.min(BLOCK_BYTES, length - done));
        readInto(fd, data, offset + done);
        yield data;
      }
    }
    if (paddingOf(stored) > 0) yield Buffer.alloc(paddingOf(stored));
  } finally {
    closeSync(fd);
  }
}

/** Fills the smallest holes of a file that has too many. */
function coalesced(extents: readonly Extent[], gap = TAR_BLOCK): readonly Extent[] {
  if (extents.length <= EXTENTS_MAX) return extents;
  const merged: { offset: number; length: number }[] = [];
  for (const { offset, length } of extents) {
    const last = merged.at(-1);
    if (last && offset - last.offset - last.length <= gap)
      last.length = offset + length - last.offset;
    else merged.push({ offset, length });
  }
  return coalesced(merged, gap * 2);
}

/** GNU sparse format 1.0: the map precedes the data. */
function sparseHeaders(entry: Entry, extents: readonly Extent[], stored: number): Buffer {
  const pairs = [...extents, { offset: entry.size, length: 0 }];
  const lines = pairs.map(({ offset, length }) => `${offset}\n${length}\n`);
  const map = padded(Buffer.from(`${pairs.length}\n${lines.join('')}`));
  // A reader without sparse support must not take the map for the file.
  const headers = headersOf({ ...entry, path: 'GNUSparseFile.0/data' }, map.length + stored, [
    ['GNU.sparse.major', '1'],
    ['GNU.sparse.minor', '0'],
    ['GNU.sparse.name', `./${entry.path}`],
    ['GNU.sparse.realsize', `${entry.size}`],
  ]);
  return Buffer.concat([headers, map]);
}

function headersOf(entry: Entry, size: number, extra: PaxRecords): Buffer {
  const { gid, major, minor, mode, path, target, type, uid } = entry;
  const name = `./${path}${type === 'directory' && path ? '/' : ''}`;
  const linkname = type === 'link' ? `./${target}` : target;
  const time = formatTime(BigInt(entry.mtime));
  const records: PaxRecords = [['mtime', time], ...extra];
  if (name.length > FIELDS.name[1]) records.push(['path', name]);
  if (linkname.length > FIELDS.linkname[1]) records.push(['linkpath', linkname]);
  for (const [field, value] of Object.entries({ uid, gid, size })) {
    if (!fits(field as Field, value)) records.push([field, `${value}`]);
  }
  for (const [key, value] of type === 'link' ? [] : entry.xattrs) {
    records.push([`${XATTR_PREFIX}${key.replaceAll('%', '%25').replaceAll('=', '%3D')}`, value]);
  }
  const fields = { name, linkname, mode, uid, gid, size, major, minor };
  const own = header({ ...fields, flag: TYPE_FLAGS[type], mtime: Number.parseInt(time, 10) });
  return Buffer.concat([paxHeader('x', records), own]);
}

function paxHeader(flag: 'x' | 'g', records: PaxRecords): Buffer {
  const lines = records.map(([key, value]) => {
    const rest = ` ${key}=${value}\n`;
    // The length counts its own digits.
    return `${rest.length + `${rest.length + `${rest.length}`.length}`.length}${rest}`;
  });
  const body = bytesOf(lines.join(''));
  const fields = { name: 'PaxHeader', flag, mode: 0o644, uid: 0, gid: 0, mtime: 0 };
  return Buffer.concat([header({ ...fields, size: body.length }), padded(body)]);
}

/** Values that do not fit are cut or zeroed; PAX records carry them. */
function header(values: Partial<Record<Field, string | number>>): Buffer {
  const block = Buffer.alloc(TAR_BLOCK);
  const put = (field: Field, value: string | number) => {
    const [at, length] = FIELDS[field];
    const octal = (n: number) => (fits(field, n) ? n : 0).toString(8).padStart(length - 1, '0');
    block.write(typeof value === 'string' ? value : octal(value), at, length, 'latin1');
  };
  for (const [field, value] of Object.entries(values)) put(field as Field, value);
  put('magic', 'ustar\x0000');
  put('checksum', checksumOf(block));
  return block;
}

const fits = (field: Field, value: number): boolean =>
  value >= 0 && value < 8 ** (FIELDS[field][1] - 1);
const padded = (bytes: Buffer): Buffer =>
  Buffer.concat([bytes, Buffer.alloc(paddingOf(bytes.length))]);
