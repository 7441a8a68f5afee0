import { copyFile, link } from 'node:fs/promises';
import { errorCode } from '../../../common/base/system-errors.ts';
import type { Entry } from '../../../common/formats/tar/entry.ts';
import type { HeldFile } from '../../runtime/system/held-file.ts';
import { applyMetadata, describe, openEntry } from './tree/entry.ts';
import { makeFile } from './tree/make-file.ts';

/**
 * Copies the contents of `from` with owners, modes, times, hard links and extended attributes.
 * Existing entries in `to` are kept. Symlinks are copied, never followed.
 */
export async function copyTree(from: HeldFile, to: HeldFile): Promise<void> {
  const top = openEntry(from, '');
  if (top) await new TreeCopy(to).fill(from, to, describe(top), []);
}

class TreeCopy {
  readonly #top: HeldFile;
  /** The paths of copied hard-linked files, by source inode. */
  readonly #linked = new Map<string, readonly Buffer[]>();

  constructor(top: HeldFile) {
    this.#top = top;
  }

  /** Copies the content and metadata of `from` to the new or empty file `to`, located at `path`. */
  async fill(from: HeldFile, to: HeldFile, entry: Entry, path: readonly Buffer[]): Promise<void> {
    if (entry.type === 'file') await copyFile(from.path, to.path);
    if (entry.type === 'directory') await this.#copyChildren(from, to, path);
    await applyMetadata(to, entry);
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
    const found = openEntry(file, '');
    if (!found) return;
    const { dev, ino, nlink } = found.stats;
    const first = this.#linked.get(`${dev}:${ino}`);
    if (first) return this.#link(first, to.child(name));
    const entry = describe(found);
    const made = await makeFile(to, name, entry);
    try {
      if (nlink > 1 && entry.type !== 'directory') this.#linked.set(`${dev}:${ino}`, path);
      await this.fill(file, made, entry, path);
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
