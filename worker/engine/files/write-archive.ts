import { link, lstat, mkdir, open, utimes } from 'node:fs/promises';
import { posix } from 'node:path';
import { SwarmError } from '../../../common/base/errors.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import {
  bytesOf,
  dateOf,
  type Entry,
  encodeUtf8,
  quoted,
} from '../../../common/formats/tar/entry.ts';
import { type TarMember, writeContent } from '../../../common/formats/tar/reader.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { tarEntries } from '../../runtime/image/archive/tar-entries.ts';
import type { HeldFile } from '../../runtime/system/held-file.ts';
import { using } from '../../runtime/system/held-file.ts';
import { systemError } from '../../runtime/system/libc.ts';
import type { RootedFs } from '../../runtime/system/rooted-fs.ts';
import { DirectoryTimes } from './tree/directory-times.ts';
import { applyMetadata } from './tree/entry.ts';
import { makeFile } from './tree/make-file.ts';
import { removeTree } from './tree/remove-tree.ts';

export interface WriteTreeOptions {
  readonly noOverwriteDirNonDir: boolean;
  /** Otherwise the mounts are in this namespace, where the kernel refuses to unlink them. */
  readonly isRunning?: boolean;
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
  const target = {
    root,
    path: posix.join('/', encodeUtf8(path)),
    dir: extractionPoint(root, path),
  };
  try {
    const times = new DirectoryTimes();
    for await (const member of tarEntries(tar)) {
      const names = namesOf(member.entry.path);
      if (names.length === 0) continue;
      await writeEntry(target, names, member, options);
      times.add({ ...member.entry, path: names.join('/') });
    }
    for (const [path, mtime] of times.byPath) {
      await within(target, namesOf(path), (dir) => utimes(dir.path, dateOf(mtime), dateOf(mtime)));
    }
  } finally {
    target.dir.close();
  }
}

async function writeEntry(
  target: Target,
  names: readonly string[],
  member: TarMember,
  options: WriteTreeOptions,
): Promise<void> {
  const { entry } = member;
  const name = bytesOf(names.at(-1) as string);
  await within(target, names.slice(0, -1), async (dir) => {
    const existing = await lstat(dir.child(name)).catch(() => undefined);
    if (existing) checkOverwrite(entry, existing.isDirectory(), options);
    const merges = entry.type === 'directory' && existing?.isDirectory();
    if (existing && !merges) {
      if (options.isRunning && using(dir.hold(name), (file) => file.mountId() !== dir.mountId()))
        return writeMounted(dir, name, member);
      await removeTree(dir, name);
    }
    if (entry.type === 'link') return makeLink(target, entry, dir.child(name));
    const file = merges ? dir.holdDirectory(name) : await makeFile(dir, name, entry);
    try {
      if (entry.type === 'file') await writeContent(await open(file.path, 'r+'), member);
      await applyMetadata(file, { ...entry, ...options.owner });
    } finally {
      file.close();
    }
  });
}

/** Writes in place: from outside the container's namespace, an unlink would silently detach the mount. */
async function writeMounted(dir: HeldFile, name: Buffer, member: TarMember): Promise<void> {
  const file = dir.hold(name);
  try {
    if (member.entry.type !== 'file' || !file.stats().isFile())
      throw systemError('EBUSY', 'replace a mount point');
    await writeContent(await open(file.path, 'w'), member);
  } finally {
    file.close();
  }
}

/** A hard link's target is an entry of the same archive, so it is under the same directory. */
async function makeLink(target: Target, entry: Entry, path: Buffer): Promise<void> {
  const names = namesOf(entry.target);
  const name = bytesOf(names.at(-1) ?? '.');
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
      const next = await enter(target.root, dir, bytesOf(name), bytesOf(path));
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
  name: Buffer,
  path: Buffer,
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
  { path, type }: Entry,
  existsAsDirectory: boolean,
  options: WriteTreeOptions,
): void {
  if (!options.noOverwriteDirNonDir || existsAsDirectory === (type === 'directory')) return;
  const message = existsAsDirectory
    ? `cannot overwrite directory ${quoted(path)} with non-directory`
    : `cannot overwrite non-directory ${quoted(path)} with directory`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message);
}

/** The components of an entry's path; ".." cannot escape the target. */
function namesOf(path: string): string[] {
  const names = posix.normalize(`/${path}`).split('/').filter(Boolean);
  checkLimit(ARCHIVE_LIMITS.depth, 'archive entry', names.length);
  return names;
}
