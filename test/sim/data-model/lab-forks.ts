import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { forked } from './forks.ts';

/** The directories of all volumes on all hosts. */
export type ListVolumes = () => Promise<{ readonly volume: string; readonly path: string }[]>;

/** Numbers the forks that promotions and restores make in a lab, before any container opens them. */
export class LabForks {
  readonly #list: ListVolumes;
  /** No container begins its accesses while this file exists. */
  readonly #gate: string;
  #forks = 0;

  constructor(list: ListVolumes, dir: string) {
    this.#list = list;
    this.#gate = `${dir}/gate`;
  }

  /** Runs `install`, which must return after its volumes are in place, and marks the new directories of `volumes`. */
  async marking(volumes: readonly string[], install: () => Promise<unknown>): Promise<void> {
    const before = await this.#inodes(volumes);
    await writeFile(this.#gate, '');
    try {
      await install();
    } finally {
      for (const [path, inode] of await this.#inodes(volumes))
        if (before.get(path) !== inode) await this.#mark(`${path}/log`);
      await rm(this.#gate);
    }
  }

  async #inodes(volumes: readonly string[]): Promise<Map<string, number>> {
    const inodes = new Map<string, number>();
    for (const { volume, path } of await this.#list())
      if (volumes.includes(volume)) inodes.set(path, (await stat(path)).ino);
    return inodes;
  }

  async #mark(path: string): Promise<void> {
    const log = await readLog(path);
    await writeFile(path, `${forked(log, ++this.#forks).join('\n')}\n`);
  }
}

/** Without a line that is still being appended. */
export async function readLog(path: string): Promise<string[]> {
  return (await readFile(path, 'utf8').catch(ifMissing(''))).split('\n').slice(0, -1);
}

export function ifMissing<T>(fallback: T): (error: NodeJS.ErrnoException) => T {
  return (error) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return fallback;
    throw error;
  };
}
