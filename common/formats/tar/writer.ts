import { posix } from 'node:path';
import { bytesOf, type Entry, mtimeOf, NS_PER_SECOND, quoted } from './entry.ts';
import {
  checksumOf,
  FIELDS,
  type Field,
  formatTime,
  paddingOf,
  TAR_BLOCK,
  TYPE_FLAGS,
  XATTR_PREFIX,
} from './format.ts';
import { bytesIn, type Extent } from './sparse-map.ts';

// Writes POSIX archives. `stack deploy` tags an image with the hash of its build context's archive, so
// any change to these bytes rebuilds every stack's images.

type PaxRecords = (readonly [key: string, value: string])[];

export const endMarker = (): Buffer => Buffer.alloc(2 * TAR_BLOCK);

export interface FileOptions {
  readonly mode?: number;
  readonly mtimeMs?: number;
}

/** A regular file that belongs to root. */
export function fileEntry(path: string, size: number, options: FileOptions = {}): Entry {
  const { mode = 0o644, mtimeMs = 0 } = options;
  const blank = { uid: 0, gid: 0, target: '', major: 0, minor: 0, xattrs: [] };
  return { ...blank, path, type: 'file', size, mode, mtime: mtimeOf(mtimeMs) };
}

/** The archive member for a file in memory. */
export function packBytes(path: string, content: string | Buffer, options?: FileOptions): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.concat([headersOf(fileEntry(path, bytes.length, options)), padded(bytes)]);
}

/** The archive member for `entry`. Calls `read` only if the entry has content. */
export async function* packEntry(
  entry: Entry,
  read: () => AsyncIterable<Buffer>,
  extra: PaxRecords = [],
): AsyncGenerator<Buffer> {
  yield headersOf(entry, extra);
  if (entry.size === 0) return;
  let size = 0;
  for await (const chunk of read()) {
    size += chunk.length;
    if (size > entry.size) break;
    yield chunk;
  }
  if (size !== entry.size) throw new Error(`${quoted(entry.path)} changed size while it was read`);
  if (paddingOf(size) > 0) yield Buffer.alloc(paddingOf(size));
}

/** GNU sparse format 1.0: the map precedes the data. */
export function sparseHeaders(entry: Entry, extents: readonly Extent[]): Buffer {
  const pairs = [...extents, { offset: entry.size, length: 0 }];
  const lines = pairs.map(({ offset, length }) => `${offset}\n${length}\n`);
  const map = padded(Buffer.from(`${pairs.length}\n${lines.join('')}`));
  // A reader without sparse support must not take the map for the file.
  const path = `${posix.dirname(entry.path)}/GNUSparseFile.0/${posix.basename(entry.path)}`;
  const headers = headersOf({ ...entry, path, size: map.length + bytesIn(extents) }, [
    ['GNU.sparse.major', '1'],
    ['GNU.sparse.minor', '0'],
    ['GNU.sparse.name', entry.path],
    ['GNU.sparse.realsize', `${entry.size}`],
  ]);
  return Buffer.concat([headers, map]);
}

/** The ustar header, after a PAX header if the entry needs one. */
export function headersOf(entry: Entry, extra: PaxRecords = []): Buffer {
  const { gid, major, minor, mode, size, target: linkname, type, uid } = entry;
  const path = type === 'directory' && !entry.path.endsWith('/') ? `${entry.path}/` : entry.path;
  const names = splitPath(path);
  const ns = BigInt(entry.mtime);
  const mtime = Number(ns / NS_PER_SECOND);
  const records: PaxRecords = [];
  if (!names) records.push(['path', path]);
  if (ns % NS_PER_SECOND !== 0n || !fits('mtime', mtime)) records.push(['mtime', formatTime(ns)]);
  if (linkname.length > FIELDS.linkname[1]) records.push(['linkpath', linkname]);
  for (const [field, value] of Object.entries({ uid, gid, size })) {
    if (!fits(field as Field, value)) records.push([field, `${value}`]);
  }
  for (const [key, value] of type === 'link' ? [] : entry.xattrs) {
    records.push([`${XATTR_PREFIX}${key.replaceAll('%', '%25').replaceAll('=', '%3D')}`, value]);
  }
  records.push(...extra);
  const numbers = { mode, uid, gid, size, mtime, major, minor };
  const own = header({ name: path, ...names, linkname, flag: TYPE_FLAGS[type], ...numbers });
  return records.length > 0 ? Buffer.concat([paxHeader('x', records), own]) : own;
}

/** Undefined if the path does not fit into these two fields. */
function splitPath(path: string): { prefix: string; name: string } | undefined {
  const excess = path.length - FIELDS.name[1];
  if (excess <= 0) return { prefix: '', name: path };
  const slash = path.indexOf('/', excess - 1);
  if (slash < 1 || slash > FIELDS.prefix[1] || slash === path.length - 1) return undefined;
  return { prefix: path.slice(0, slash), name: path.slice(slash + 1) };
}

export function paxHeader(flag: 'x' | 'g', records: PaxRecords): Buffer {
  const lines = records.map(([key, value]) => {
    const rest = ` ${key}=${value}\n`;
    // The length counts its own digits.
    return `${rest.length + `${rest.length + `${rest.length}`.length}`.length}${rest}`;
  });
  const body = bytesOf(lines.join(''));
  const fields = { name: 'PaxHeader', flag, mode: 0o644, uid: 0, gid: 0, mtime: 0 };
  return Buffer.concat([header({ ...fields, size: body.length }), padded(body)]);
}

/** Long names are truncated and negative times zeroed; PAX records carry them. */
function header(values: Partial<Record<Field, string | number>>): Buffer {
  const block = Buffer.alloc(TAR_BLOCK);
  const put = (field: Field, value: string | number) => {
    const [at, length] = FIELDS[field];
    block.write(typeof value === 'string' ? value : numeral(field, value), at, length, 'latin1');
  };
  for (const [field, value] of Object.entries(values)) put(field as Field, value);
  put('magic', 'ustar\x0000');
  put('checksum', checksumOf(block));
  return block;
}

/** Octal, or GNU's base 256 for a large value: BusyBox ignores the PAX records for numbers. */
function numeral(field: Field, value: number): string {
  const [, length] = FIELDS[field];
  if (value < 0) return numeral(field, 0);
  if (fits(field, value)) return `${value.toString(8).padStart(length === 8 ? 6 : 11, '0')} `;
  const hex = value.toString(16).padStart(2 * (length - 1), '0');
  return Buffer.from(`80${hex}`, 'hex').toString('latin1');
}

const fits = (field: Field, value: number): boolean =>
  value >= 0 && value < 8 ** (FIELDS[field][1] - 1);
const padded = (bytes: Buffer): Buffer =>
  Buffer.concat([bytes, Buffer.alloc(paddingOf(bytes.length))]);
