import type { Stats } from 'node:fs';
import { chmod, chown, mkdir, open, opendir, rename, rm, rmdir, unlink } from 'node:fs/promises';
import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { errorCode } from '../../../common/base/system-errors.ts';
import { BIND_COPY_LIMITS } from '../../../common/limits/bind-copies.ts';
import { HeldFile, unlessMissing } from '../../runtime/system/held-file.ts';
import type { Owner } from '../record/seeds.ts';
import { DIRECTORY, digestOf } from './seed-manifest.ts';

/** One name, so that the next merge finds what a crash left. */
const TEMPORARY = '.swarm-seed.tmp';
/** The digest of what no seed can contain: a symlink, a FIFO, a large file. */
const FOREIGN = 'foreign';

export interface Attributes extends Owner {
  readonly mode: number;
}

/**
 * The files of a volume, which containers may change at any time. No symlink is followed: a path
 * through one counts as missing, and a change to a missing path does nothing.
 */
export class SeededTree {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  stat(path: string): Promise<Stats | undefined> {
    return this.#with(path, async (file) => file.stats());
  }

  isEmpty(path: string): Promise<boolean | undefined> {
    return this.#with(path, (file) => file.isEmpty());
  }

  digest(path: string): Promise<string | undefined> {
    return this.#with(path, async (file) => {
      const stats = file.stats();
      const end = BIND_COPY_LIMITS.bytes.max;
      if (stats.isDirectory()) return DIRECTORY;
      if (!stats.isFile() || stats.size > end) return FOREIGN;
      return digestOf(await buffer((await file.read()).createReadStream({ end })));
    });
  }

  /** Streams the directory, since containers may have filled it with any number of files. */
  async children(path: string, selects: (child: string) => boolean): Promise<string[]> {
    const children: string[] = [];
    await this.#with(path, async (directory) => {
      if (!directory.stats().isDirectory()) return;
      for await (const { name } of await opendir(directory.path, { bufferSize: 512 })) {
        const child = posix.join(path, name);
        if (selects(child)) children.push(child);
      }
    });
    return children;
  }

  async setAttributes(path: string, { uid, gid, mode }: Attributes): Promise<void> {
    await this.#with(path, async (file) => {
      if (!file.stats().isFile() && !file.stats().isDirectory()) return;
      await chown(file.path, uid, gid);
      await chmod(file.path, mode);
    });
  }

  async makeDirectory(path: string, attributes: Attributes): Promise<void> {
    await this.#atName(path, (name) => mkdir(name, attributes.mode));
    await this.setAttributes(path, attributes);
  }

  /** Atomic. Returns false, and changes nothing, unless the path still has the digest `expected`. */
  async write(
    path: string,
    data: Buffer,
    { uid, gid, mode }: Attributes,
    expected: string | undefined,
  ): Promise<boolean> {
    const temporary = posix.join(this.#root, TEMPORARY);
    const file = await open(temporary, 'wx', 0o600);
    try {
      await file.writeFile(data);
      await file.chown(uid, gid);
      await file.chmod(mode);
      await file.sync();
      if ((await this.digest(path)) !== expected) return false;
      return await this.#atName(path, (name) => rename(temporary, name));
    } finally {
      await file.close();
      await this.removeTemporary();
    }
  }

  removeTemporary(): Promise<void> {
    return rm(posix.join(this.#root, TEMPORARY), { force: true });
  }

  /** Removes a file or an empty directory, if it has the digest `expected`. */
  async remove(path: string, expected: string): Promise<void> {
    if ((await this.digest(path)) !== expected) return;
    await this.#atName(path, expected === DIRECTORY ? rmdir : unlink);
  }

  /** False if a container's files are in the way. */
  async #atName(path: string, change: (name: Buffer) => Promise<unknown>): Promise<boolean> {
    try {
      const isChanged = await this.#with(posix.dirname(path), async (parent) => {
        if (!parent.stats().isDirectory()) return false;
        await change(parent.child(posix.basename(path)));
        return true;
      });
      return isChanged ?? false;
    } catch (error) {
      if (['EEXIST', 'EISDIR', 'ENOENT', 'ENOTEMPTY'].includes(errorCode(error))) return false;
      throw error;
    }
  }

  async #with<T>(path: string, action: (file: HeldFile) => Promise<T>): Promise<T | undefined> {
    let file = HeldFile.at(this.#root);
    try {
      for (const name of path.split('/').filter(Boolean)) {
        const child = file.stats().isDirectory() && unlessMissing(() => file.hold(name));
        if (!child) return undefined;
        file.close();
        file = child;
      }
      return await action(file);
    } finally {
      file.close();
    }
  }
}
