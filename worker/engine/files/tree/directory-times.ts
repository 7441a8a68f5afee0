import type { Entry } from '../../../../common/formats/tar/entry.ts';
import { ARCHIVE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';

/** Approximate memory per tracked directory, excluding its path. */
const DIRECTORY_OVERHEAD = 64;

/** The mtimes of extracted directories. They are set last, because creating children changes them. */
export class DirectoryTimes {
  readonly byPath = new Map<string, string>();
  #tracked = 0;

  add({ mtime, path, type }: Entry): void {
    this.byPath.delete(path);
    if (type !== 'directory') return;
    this.#tracked += path.length + DIRECTORY_OVERHEAD;
    checkLimit(ARCHIVE_LIMITS.directories, 'archive', this.#tracked);
    this.byPath.set(path, mtime);
  }
}
