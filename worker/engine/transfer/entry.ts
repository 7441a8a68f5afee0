import { type BigIntStats, chmodSync, chownSync } from 'node:fs';
import {
  getXattr,
  listXattrs,
  removeXattr,
  setMtime,
  setXattr,
} from '../../runtime/file-syscalls.ts';
import type { HeldFile } from '../../runtime/held-file.ts';

/** `link` is a further name of an earlier entry. */
export type EntryType =
  | 'file'
  | 'directory'
  | 'symlink'
  | 'link'
  | 'fifo'
  | 'block-device'
  | 'character-device';

/** A file of a volume, without its content. Names need not be text, so strings hold bytes, as latin1. */
export interface Entry {
  /** Relative to the volume; '' is its root. */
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
  /** Sorted by name. POSIX ACLs and file capabilities are among them. */
  readonly xattrs: readonly (readonly [name: string, value: string])[];
}

export interface OpenEntry {
  readonly path: string;
  readonly type: EntryType;
  readonly file: HeldFile;
  readonly stats: BigIntStats;
  /** Set for a `link`. */
  readonly firstPath?: string | undefined;
}

/** Each host assigns SELinux labels by its own policy. */
const HOST_XATTR = 'security.selinux';

export const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1');

/** A path as messages quote it. */
export const quoted = (path: string): string => JSON.stringify(bytesOf(path || '.').toString());

export const parentOf = (path: string): string => path.slice(0, Math.max(path.lastIndexOf('/'), 0));

/** Undefined for a socket, which is useless without its listener. */
export function typeOf(stats: BigIntStats): EntryType | undefined {
  if (stats.isFile()) return 'file';
  if (stats.isDirectory()) return 'directory';
  if (stats.isSymbolicLink()) return 'symlink';
  if (stats.isFIFO()) return 'fifo';
  if (stats.isBlockDevice()) return 'block-device';
  return stats.isCharacterDevice() ? 'character-device' : undefined;
}

export function describe({ file, firstPath, path, stats, type }: OpenEntry): Entry {
  const device = Number(stats.rdev);
  return {
    path,
    type,
    mode: Number(stats.mode) & 0o7777,
    uid: Number(stats.uid),
    gid: Number(stats.gid),
    mtime: `${stats.mtimeNs}`,
    size: type === 'file' ? Number(stats.size) : 0,
    target: type === 'symlink' ? file.linkTarget().toString('latin1') : (firstPath ?? ''),
    major: (device >>> 8) & 0xfff,
    minor: (device & 0xff) | ((device >>> 12) & 0xfff00),
    xattrs: xattrNames(file).flatMap((name) => {
      const value = getXattr(file.path, name);
      return value === undefined ? [] : [[name, value] as const];
    }),
  };
}

/** The owner comes first, because chown clears setuid and file capabilities. */
export function applyEntry(file: HeldFile, entry: Entry): void {
  chownSync(file.path, entry.uid, entry.gid);
  // Also removes an ACL that a new file inherited from its directory.
  for (const name of xattrNames(file)) removeXattr(file.path, name);
  for (const [name, value] of entry.xattrs) {
    if (name !== HOST_XATTR) setXattr(file.path, name, value);
  }
  if (entry.type !== 'symlink') chmodSync(file.path, entry.mode);
  setMtime(file.path, BigInt(entry.mtime));
}

function xattrNames(file: HeldFile): string[] {
  return listXattrs(file.path)
    .filter((name) => name !== HOST_XATTR)
    .sort();
}
