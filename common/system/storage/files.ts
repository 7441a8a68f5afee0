import { access, readFile, rename, rm } from 'node:fs/promises';
import { ignoreMissing } from '../../base/system-errors.ts';
import { writeFileAtomic } from './atomic-file.ts';

/**
 * Access to small text files, so that code which keeps its state in them can run on a simulated
 * disk. Every method rejects with the file system's error on failure.
 */
export interface Files {
  /** The content as UTF-8; undefined when there is no such file. */
  read(path: string): Promise<string | undefined>;
  /** Whether a file or directory exists at this path. */
  exists(path: string): Promise<boolean>;
  /** Replaces the file atomically: a crash leaves the old or the new content, never a mixture. */
  write(path: string, text: string, mode: number): Promise<void>;
  /**
   * Removes a file, or a directory recursively; does nothing if the path does not exist. Atomic: a
   * crash never leaves part of a directory.
   */
  remove(path: string): Promise<void>;
}

/** The real file system. */
export const machineFiles: Files = {
  read: (path) => readFile(path, 'utf8').catch(ignoreMissing),
  exists: async (path) => (await access(path).then(() => true, ignoreMissing)) ?? false,
  write: writeFileAtomic,
  /** Renames the path first. The next call removes anything that a crash left under the new name. */
  async remove(path) {
    const aside = `${path}.removed`;
    await removeAll(aside);
    await rename(path, aside).then(() => removeAll(aside), ignoreMissing);
  },
};

function removeAll(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true });
}
