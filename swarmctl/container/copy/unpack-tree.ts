import { chmod, lchown, link, lstat, lutimes, mkdir, open, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Readable } from 'node:stream';
import { errorCode } from '../../../common/base/system-errors.ts';
import {
  bytesOf,
  dateOf,
  decodeUtf8,
  type Entry,
  encodeUtf8,
  quoted,
} from '../../../common/formats/tar/entry.ts';
import { type TarMember, TarReader, writeContent } from '../../../common/formats/tar/reader.ts';
import { loadCapabilities } from '../../base/capabilities.ts';
import { CliError } from '../../base/cli-error.ts';
import { IS_WINDOWS, relativePosix } from '../../base/platform/paths.ts';
import { Omissions } from './omissions.ts';

export interface UnpackOptions {
  /** Restore user and group. */
  readonly keepOwner: boolean;
  /**
   * The directory that the user named: the target, or where it is. Links on the way to it are the
   * user's; those below may be a container's, from an earlier copy, and are not followed.
   */
  readonly within: string;
}

/**
 * Unpacks a tar whose first component is the thing itself: that becomes `target`, and what is below
 * it goes below. An archive cannot lead out of `target`. Returns the bytes of its files. Entries
 * that this file system cannot hold are left out, and reported by an error after the rest is written.
 */
export async function unpackTree(
  source: Readable,
  target: string,
  options: UnpackOptions,
): Promise<number> {
  const writer = new TreeWriter(target, options);
  try {
    for await (const member of new TarReader(source, { isLenient: true }).members())
      await writer.write(member);
  } finally {
    source.destroy();
  }
  await writer.finish();
  return writer.bytes;
}

/** Paths hold bytes, as in an `Entry`. */
class TreeWriter {
  readonly #target: string;
  readonly #options: UnpackOptions;
  /** What is known to be a directory, and no link to one. It stays one: nothing replaces it. */
  readonly #entered = new Set<string>();
  /** Their times are set last, since their children change them. */
  readonly #directories: { path: string; entry: Entry }[] = [];
  /** Devices and FIFOs are not created, nor are hard links to them. */
  readonly #skipped = new Set<string>();
  readonly #omissions = new Omissions();
  bytes = 0;

  constructor(target: string, options: UnpackOptions) {
    this.#target = encodeUtf8(target);
    this.#options = { ...options, within: encodeUtf8(options.within) };
  }

  async write(member: TarMember): Promise<void> {
    const { entry } = member;
    const path = this.#place(entry.path);
    if (await this.#omissions.excludes(entry, path)) return;
    if (entry.type === 'directory') {
      await this.#enter(path);
      this.#directories.push({ path, entry });
      return;
    }
    await this.#enter(dirname(path));
    if (entry.type === 'file') {
      await this.#replace(path);
      this.bytes += entry.size;
      await writeContent(await open(bytesOf(path), 'wx'), member);
      await this.#restore(path, entry);
    } else if (entry.type === 'symlink') {
      await this.#replace(path);
      await this.#symlink(path, entry);
    } else if (entry.type === 'link') {
      const first = this.#place(entry.target);
      if (this.#skipped.has(first)) return;
      await this.#enter(dirname(first));
      await this.#replace(path);
      // Only Linux links to a symlink itself, rather than to its target.
      if (process.platform !== 'linux' && (await lstat(bytesOf(first))).isSymbolicLink()) {
        this.#omissions.add(entry, 'a hard link to a symlink');
      } else await link(bytesOf(first), bytesOf(path));
    } else {
      this.#skipped.add(path);
    }
  }

  async finish(): Promise<void> {
    for (const { path, entry } of this.#directories.reverse()) await this.#restore(path, entry);
    this.#omissions.throwIfAny();
  }

  async #symlink(path: string, entry: Entry): Promise<void> {
    try {
      await symlink(bytesOf(entry.target), bytesOf(path));
      await this.#restore(path, entry);
    } catch (error) {
      if (!IS_WINDOWS) throw error;
      this.#omissions.add(entry, 'creating a symlink requires Developer Mode');
    }
  }

  /** Names are not normalized: the first component may be a dot. */
  #place(name: string): string {
    const [, ...rest] = name.replace(/\/+$/, '').split('/');
    if (!rest.includes('..')) return join(this.#target, ...rest);
    throw new CliError(`the archive has an entry outside the destination: ${decodeUtf8(name)}`);
  }

  /** Makes a directory, with those above it, unless it is there. */
  async #enter(dir: string): Promise<void> {
    const isNamed = ['', '..'].includes(relativePosix(this.#options.within, dir));
    if (isNamed || this.#entered.has(dir)) return;
    await this.#enter(dirname(dir));
    try {
      await mkdir(bytesOf(dir));
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
      if (!(await lstat(bytesOf(dir))).isDirectory()) {
        throw new CliError(`cannot overwrite non-directory ${quoted(dir)} with a directory`);
      }
    }
    this.#entered.add(dir);
  }

  async #replace(path: string): Promise<void> {
    await rm(bytesOf(path), { force: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ERR_FS_EISDIR') throw error;
      throw new CliError(`cannot overwrite directory ${quoted(path)} with a non-directory`);
    });
  }

  async #restore(path: string, entry: Entry): Promise<void> {
    const file = bytesOf(path);
    if (this.#options.keepOwner) await lchown(file, entry.uid, entry.gid);
    if (entry.type !== 'symlink') await chmod(file, entry.mode);
    await lutimes(file, dateOf(entry.mtime), dateOf(entry.mtime));
    // After chown, which clears them.
    if (entry.xattrs.length > 0) (await loadCapabilities())?.write(path, entry.xattrs);
  }
}
