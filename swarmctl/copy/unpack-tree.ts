import { createWriteStream } from 'node:fs';
import { chmod, lchown, link, lstat, lutimes, mkdir, rm, symlink } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import { errorCode } from '../../common/system-errors.ts';
import { CliError } from '../cli-error.ts';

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
 * it goes below. An archive cannot lead out of `target`. Returns the bytes of its files.
 */
export async function unpackTree(
  source: Readable,
  target: string,
  options: UnpackOptions,
): Promise<number> {
  const entries = extract();
  const reading = pipeline(source, entries);
  reading.catch(() => {}); // The loop below throws it.
  const writer = new TreeWriter(target, options);
  for await (const entry of entries) {
    await writer.write(entry.header, entry as unknown as Readable);
    entry.resume();
  }
  await reading;
  await writer.finish();
  return writer.bytes;
}

class TreeWriter {
  readonly #target: string;
  readonly #options: UnpackOptions;
  /** What is known to be a directory, and no link to one. It stays one: nothing replaces it. */
  readonly #entered = new Set<string>();
  /** Their times are set last, since their children change them. */
  readonly #directories: { path: string; header: Header }[] = [];
  bytes = 0;

  constructor(target: string, options: UnpackOptions) {
    this.#target = target;
    this.#options = options;
  }

  async write(header: Header, content: Readable): Promise<void> {
    const path = this.#place(header.name);
    if (header.type === 'directory') {
      await this.#enter(path);
      this.#directories.push({ path, header });
      return;
    }
    await this.#enter(dirname(path));
    if (header.type === 'file' || header.type === 'contiguous-file') {
      await this.#replace(path);
      this.bytes += header.size ?? 0;
      await pipeline(content, createWriteStream(path, { flags: 'wx' }));
      await this.#restore(path, header);
    } else if (header.type === 'symlink') {
      await this.#replace(path);
      await symlink(header.linkname ?? '', path);
      await this.#restore(path, header);
    } else if (header.type === 'link') {
      const first = this.#place(header.linkname ?? '');
      await this.#enter(dirname(first));
      await this.#replace(path);
      await link(first, path);
    }
    // Devices and pipes stay where they are.
  }

  async finish(): Promise<void> {
    for (const { path, header } of this.#directories.reverse()) await this.#restore(path, header);
  }

  /** Names are not normalized: the first component may be a dot. */
  #place(name: string): string {
    const [, ...rest] = name.replace(/\/+$/, '').split('/');
    if (!rest.includes('..')) return join(this.#target, ...rest);
    throw new CliError(`the archive has an entry outside the destination: ${name}`);
  }

  /** Makes a directory, with those above it, unless it is there. */
  async #enter(dir: string): Promise<void> {
    const isNamed = ['', '..'].includes(relative(this.#options.within, dir));
    if (isNamed || this.#entered.has(dir)) return;
    await this.#enter(dirname(dir));
    try {
      await mkdir(dir);
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
      if (!(await lstat(dir)).isDirectory()) {
        throw new CliError(`cannot overwrite non-directory "${dir}" with a directory`);
      }
    }
    this.#entered.add(dir);
  }

  async #replace(path: string): Promise<void> {
    await rm(path, { force: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ERR_FS_EISDIR') throw error;
      throw new CliError(`cannot overwrite directory "${path}" with a non-directory`);
    });
  }

  async #restore(path: string, header: Header): Promise<void> {
    if (this.#options.keepOwner) await lchown(path, header.uid ?? 0, header.gid ?? 0);
    if (header.type !== 'symlink' && header.mode !== undefined) await chmod(path, header.mode);
    if (header.mtime) await lutimes(path, header.mtime, header.mtime);
  }
}
