import { closeSync, openSync, readdirSync, readSync, realpathSync, statSync } from 'node:fs';
import { fileMode } from './platform/files.ts';

export const diskFiles: FileAccess = {
  stat(path) {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (!stats) return undefined;
    const { size, mode, uid, gid } = stats;
    const kind = stats.isFile() ? 'file' : stats.isDirectory() ? 'directory' : 'other';
    return { kind, realPath: realpathSync(path), size, mode: fileMode(mode) & 0o777, uid, gid };
  },

  list: (directory) => readdirSync(directory),

  read(path, maxBytes) {
    const fd = openSync(path, 'r');
    try {
      const buffer = Buffer.allocUnsafe(maxBytes);
      let size = 0;
      for (let count = 1; count > 0 && size < maxBytes; size += count) {
        count = readSync(fd, buffer, size, maxBytes - size, null);
      }
      return Buffer.from(buffer.subarray(0, size));
    } finally {
      closeSync(fd);
    }
  },
};

/** Paths are absolute, and symbolic links are followed. Methods throw file system errors. */
export interface FileAccess {
  /** Undefined if nothing is there. */
  stat(path: string): FileInfo | undefined;
  list(directory: string): string[];
  /** Stops after `maxBytes`, since the path may be an endless pipe or device. */
  read(path: string, maxBytes: number): Buffer;
}

export interface FileInfo {
  readonly kind: 'file' | 'directory' | 'other';
  readonly realPath: string;
  readonly size: number;
  /** Permission bits. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}
