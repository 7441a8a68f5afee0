import type { BigIntStats, Stats } from 'node:fs';

export const NS_PER_SECOND = 1_000_000_000n;
const NS_PER_MS = 1_000_000n;

/** The only extended attribute that Docker packs for `cp`, `export` and build contexts. */
export const CAPABILITY_XATTR = 'security.capability';

/** `link` is a further name of an earlier entry. */
export type EntryType =
  | 'file'
  | 'directory'
  | 'symlink'
  | 'link'
  | 'fifo'
  | 'block-device'
  | 'character-device';

/** A file without its content. Names need not be text, so strings hold bytes, as latin1. */
export interface Entry {
  /** In a tree, relative to its root, which is ''. In an archive, as stored: it may be absolute or contain "..". */
  readonly path: string;
  readonly type: EntryType;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Nanoseconds, in decimal. */
  readonly mtime: string;
  /** 0 unless it is a regular file. */
  readonly size: number;
  /** The target of a symlink, or the first path of a hard link. */
  readonly target: string;
  readonly major: number;
  readonly minor: number;
  /** POSIX ACLs and file capabilities are among them. */
  readonly xattrs: readonly (readonly [name: string, value: string])[];
}

export const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');
export const encodeUtf8 = (text: string): string => Buffer.from(text).toString('latin1');
/** Lossy: the result must not name a file. */
export const decodeUtf8 = (bytes: string): string => bytesOf(bytes).toString();

/** A path as messages quote it. */
export const quoted = (path: string): string => JSON.stringify(decodeUtf8(path || '.'));

export const parentOf = (path: string): string => path.slice(0, Math.max(path.lastIndexOf('/'), 0));

/** Undefined for a socket, which is useless without its listener. */
export function typeOf(stats: Stats | BigIntStats): EntryType | undefined {
  if (stats.isFile()) return 'file';
  if (stats.isDirectory()) return 'directory';
  if (stats.isSymbolicLink()) return 'symlink';
  if (stats.isFIFO()) return 'fifo';
  if (stats.isBlockDevice()) return 'block-device';
  return stats.isCharacterDevice() ? 'character-device' : undefined;
}

/** Has no link target and no extended attributes: those need further system calls. */
export function statEntry(path: string, type: EntryType, stats: BigIntStats): Entry {
  const device = Number(stats.rdev);
  return {
    path,
    type,
    mode: Number(stats.mode) & 0o7777,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    mtime: `${stats.mtimeNs}`,
    size: type === 'file' ? Number(stats.size) : 0,
    target: '',
    major: (device >>> 8) & 0xfff,
    minor: (device & 0xff) | ((device >>> 12) & 0xfff00),
    xattrs: [],
  };
}

/** Names an entry of a tree for an archive. */
export function withPrefix(prefix: string, entry: Entry): Entry {
  const target = entry.type === 'link' ? `${prefix}${entry.target}` : entry.target;
  return { ...entry, path: `${prefix}${entry.path}`, target };
}

/** Rounds down to seconds, as Docker does: a fraction would cost each entry a PAX header. */
export const mtimeOf = (ms: number | bigint): string =>
  `${BigInt(Math.floor(Number(ms) / 1_000)) * NS_PER_SECOND}`;

export const dateOf = (mtime: string): Date => new Date(Number(BigInt(mtime) / NS_PER_MS));

/** Finds the hard links among the files of a tree. */
export class HardLinks {
  readonly #pathsByInode = new Map<string, string>();

  /** The path at which this file was seen first; undefined the first time. */
  firstPath(path: string, stats: BigIntStats): string | undefined {
    if (stats.nlink < 2n || stats.isDirectory()) return undefined;
    const inode = `${stats.dev}:${stats.ino}`;
    const first = this.#pathsByInode.get(inode);
    if (first === undefined) this.#pathsByInode.set(inode, path);
    return first;
  }
}
