import { link, lstat, mkdir, utimes, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import type { Header } from 'tar-stream';
import { SwarmError } from '../../../common/errors.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { errorCode } from '../../../common/system-errors.ts';
import type { HeldFile } from '../../runtime/held-file.ts';
import { tarEntries } from '../../runtime/image/tar-entries.ts';
import { setAttribute } from '../../runtime/libc.ts';
import type { RootedFs } from '../../runtime/rooted-fs.ts';
import { removeTree } from '../remove-tree.ts';
import { type ArchiveEntry, archiveEntry } from './entry.ts';
import { applyMetadata, makeFile } from './file-header.ts';
import { writeSparse } from './sparse-file.ts';

/** Approximate memory per tracked directory, excluding its path. */
export const DIRECTORY_OVERHEAD = 64;

export interface WriteTreeOptions {
  readonly noOverwriteDirNonDir: boolean;
  /** Replaces the owner of every entry. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
}

/** The extraction directory and its path, from which symlinks under it are resolved. */
interface Target {
  readonly root: RootedFs;
  readonly path: string;
  readonly dir: HeldFile;
}

/** Unpacks a tar (plain or gzip) into the directory `path` of a container. */
export async function writeTree(
  root: RootedFs,
  path: string,
  tar: AsyncIterable<Buffer>,
  options: WriteTreeOptions,
): Promise<void> {
  const target = { root, path: posix.normalize(`/${path}`), dir: extractionPoint(root, path) };
  try {
    // Directory mtimes are set last, because creating children changes them.
    const directories: { path: string; mtime: Date }[] = [];
    let kept = 0;
    for await (const part of tarEntries(tar)) {
      const entry = archiveEntry(part.header);
      const { header } = entry;
      const names = namesOf(header.name);
      const bytes = part as unknown as AsyncIterable<Buffer>;
      if (names.length > 0) await writeEntry(target, names, entry, bytes, options);
      if (names.length > 0 && header.type === 'directory' && header.mtime) {
        const path = names.join('/');
        kept += path.length + DIRECTORY_OVERHEAD;
        checkLimit(ARCHIVE_LIMITS.directories, 'archive', kept);
        directories.push({ path, mtime: header.mtime });
      }
      for await (const _ of bytes);
    }
    for (const { path, mtime } of directories.reverse()) {
      await within(target, namesOf(path), (dir) => utimes(dir.path, mtime, mtime));
    }
  } finally {
    target.dir.close();
  }
}

async function writeEntry(
  target: Target,
  names: readonly string[],
  { header, attributes, sparse }: ArchiveEntry,
  bytes: AsyncIterable<Buffer>,
  options: WriteTreeOptions,
): Promise<void> {
  const name = names.at(-1) as string;
  await within(target, names.slice(0, -1), async (dir) => {
    const existing = await lstat(dir.child(name)).catch(() => undefined);
    if (existing) checkOverwrite(header, existing.isDirectory(), options);
    const merges = header.type === 'directory' && existing?.isDirectory();
    if (existing && !merges) await removeTree(dir, name);
    if (header.type === 'link') return makeLink(target, header, dir.child(name));
    const file = merges ? dir.holdDirectory(name) : await makeFile(dir, name, header);
    try {
      if (sparse) await writeSparse(file.path, bytes, sparse);
      else if (isRegular(header)) await writeFile(file.path, bytes, { flag: 'r+' });
      await applyMetadata(file, { ...header, ...options.owner });
      for (const { name: key, value } of attributes) setAttribute(file.path, key, value);
    } finally {
      file.close();
    }
  });
}

const isRegular = ({ type }: Header): boolean => type === 'file' || type === 'contiguous-file';

/** A hard link's target is an entry of the same archive, so it is under the same directory. */
async function makeLink(target: Target, { linkname }: Header, path: Buffer): Promise<void> {
  const names = namesOf(linkname ?? '');
  const name = names.at(-1) ?? '.';
  await within(target, names.slice(0, -1), (dir) => link(dir.child(name), path));
}

/** Runs `action` on a directory under the target, creating it if needed. */
async function within<T>(
  target: Target,
  names: readonly string[],
  action: (dir: HeldFile) => Promise<T>,
): Promise<T> {
  let dir = target.dir.hold('.');
  let path = target.path;
  try {
    for (const name of names) {
      path = posix.join(path, name);
      const next = await enter(target.root, dir, name, path);
      dir.close();
      dir = next;
    }
    return await action(dir);
  } finally {
    dir.close();
  }
}

/** Existing symlinks are resolved inside the container. */
async function enter(
  root: RootedFs,
  parent: HeldFile,
  name: string,
  path: string,
): Promise<HeldFile> {
  try {
    return parent.holdDirectory(name);
  } catch (error) {
    if (errorCode(error) === 'ENOTDIR') return root.directory(path);
    if (errorCode(error) !== 'ENOENT') throw error;
  }
  await mkdir(parent.child(name));
  return parent.holdDirectory(name);
}

function extractionPoint(root: RootedFs, path: string): HeldFile {
  try {
    return root.directory(path);
  } catch (error) {
    if (errorCode(error) !== 'ENOTDIR') throw error;
    throw new SwarmError('SWM_INVALID_ARGUMENT', 'extraction point is not a directory');
  }
}

function checkOverwrite(
  { name, type }: Header,
  existsAsDirectory: boolean,
  options: WriteTreeOptions,
): void {
  if (!options.noOverwriteDirNonDir || existsAsDirectory === (type === 'directory')) return;
  const message = existsAsDirectory
    ? `cannot overwrite directory "${name}" with non-directory`
    : `cannot overwrite non-directory "${name}" with directory`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}

/** The components of an entry's path; ".." cannot escape the target. */
function namesOf(path: string): string[] {
  const names = posix.normalize(`/${path}`).split('/').filter(Boolean);
  checkLimit(ARCHIVE_LIMITS.depth, 'archive entry', names.length);
  return names;
}
