import { copyFile, link } from 'node:fs/promises';
import { errorCode } from '../../../common/system-errors.ts';
import type { HeldFile } from '../../runtime/held-file.ts';
import { copyAttributes } from '../../runtime/libc.ts';
import { applyMetadata, headerOf, makeFile, type NewHeader } from '../archive/file-header.ts';

/**
 * Copies the contents of `from` with owners, modes, times, hard links and extended attributes.
 * Existing entries in `to` are kept. Symlinks are copied, never followed.
 */
export async function copyTree(from: HeldFile, to: HeldFile): Promise<void> {
  const header = headerOf(from, '.');
  if (header) await new TreeCopy(to).fill(from, to, header, []);
}

class TreeCopy {
  readonly #top: HeldFile;
  /** The paths of copied hard-linked files, by source inode. */
  readonly #linked = new Map<string, readonly Buffer[]>();

  constructor(top: HeldFile) {
    this.#top = top;
  }

  /** Copies the content and metadata of `from` to the new or empty file `to`, located at `path`. */
  async fill(
    from: HeldFile,
    to: HeldFile,
    header: NewHeader,
    path: readonly Buffer[],
  ): Promise<void> {
    if (header.type === 'file') await copyFile(from.path, to.path);
    if (header.type === 'directory') await this.#copyChildren(from, to, path);
    await applyMetadata(to, header);
    // Last, because chown clears file capabilities.
    copyAttributes(from.path, to.path);
  }

  async #copyChildren(from: HeldFile, to: HeldFile, path: readonly Buffer[]): Promise<void> {
    for (const name of await from.names()) {
      const file = from.hold(name);
      try {
        await this.#copy(file, to, [...path, name]);
      } catch (error) {
        if (errorCode(error) !== 'EEXIST') throw error;
      } finally {
        file.close();
      }
    }
  }

  async #copy(file: HeldFile, to: HeldFile, path: readonly Buffer[]): Promise<void> {
    const name = path.at(-1) as Buffer;
    const header = headerOf(file, `${name}`);
    if (!header) return;
    const { dev, ino, nlink } = file.stats();
    const first = this.#linked.get(`${dev}:${ino}`);
    if (first) return this.#link(first, to.child(name));
    const target = header.type === 'symlink' ? file.linkTarget() : undefined;
    const made = await makeFile(to, name, header, target);
    try {
      if (nlink > 1 && header.type !== 'directory') this.#linked.set(`${dev}:${ino}`, path);
      await this.fill(file, made, header, path);
    } finally {
      made.close();
    }
  }

  async #link(first: readonly Buffer[], path: Buffer): Promise<void> {
    let dir = this.#top.hold('.');
    try {
      for (const name of first.slice(0, -1)) {
        const parent = dir;
        dir = parent.holdDirectory(name);
        parent.close();
      }
      await link(dir.child(first.at(-1) as Buffer), path);
    } finally {
      dir.close();
    }
  }
}
