import { type BigIntStats, chmodSync, chownSync, fstatSync } from 'node:fs';
import { chmod, chown, utimes } from 'node:fs/promises';
import {
  dateOf,
  type Entry,
  type EntryType,
  statEntry,
  typeOf,
} from '../../../../common/formats/tar/entry.ts';
import {
  getXattr,
  listXattrs,
  removeXattr,
  setMtime,
  setXattr,
} from '../../../runtime/system/file-syscalls.ts';
import type { HeldFile } from '../../../runtime/system/held-file.ts';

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
/** XFS lists each ACL a second time, in its own format. */
const XFS_ACL_PREFIX = 'trusted.SGI_ACL_';

export function describe(
  { file, firstPath, path, stats, type }: OpenEntry,
  xattrs: Entry['xattrs'] = xattrsOf(file),
): Entry {
  const target = type === 'symlink' ? file.linkTarget().toString('latin1') : (firstPath ?? '');
  return { ...statEntry(path, type, stats), target, xattrs };
}

/** By default all of them, sorted by name. */
export function xattrsOf(
  file: HeldFile,
  names: readonly string[] = xattrNames(file),
): Entry['xattrs'] {
  return names.flatMap((name) => {
    const value = getXattr(file.path, name);
    return value === undefined ? [] : [[name, value] as const];
  });
}

/** Undefined for a socket. */
export function openEntry(file: HeldFile, path: string): OpenEntry | undefined {
  const stats = fstatSync(file.fd, { bigint: true });
  const type = typeOf(stats);
  return type && { path, type, file, stats };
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

/** Like `applyEntry`, for the event loop. It keeps other xattrs, and times only to the millisecond. */
export async function applyMetadata({ path }: HeldFile, entry: Entry): Promise<void> {
  await chown(path, entry.uid, entry.gid);
  if (entry.type !== 'symlink') await chmod(path, entry.mode);
  await utimes(path, dateOf(entry.mtime), dateOf(entry.mtime));
  for (const [name, value] of entry.xattrs) {
    try {
      setXattr(path, name, value);
    } catch {
      // As in Docker, a filesystem that refuses an attribute still gets the file.
    }
  }
}

function xattrNames(file: HeldFile): string[] {
  return listXattrs(file.path)
    .filter((name) => name !== HOST_XATTR && !name.startsWith(XFS_ACL_PREFIX))
    .sort();
}
