import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { type Limit, limitExceeded } from '../limits/limit.ts';

/**
 * Reads a user-specified file, which may be an endless pipe or device. Throws SWM_INVALID_ARGUMENT
 * over the limit, and passes on file system errors.
 */
export function readLimitedFile(path: string, limit: Limit): string {
  const fd = openSync(path, 'r');
  try {
    const buffer = Buffer.allocUnsafe(limit.max + 1);
    for (let size = 0; size < buffer.length; ) {
      const count = readSync(fd, buffer, size, buffer.length - size, null);
      if (count === 0) return buffer.toString('utf8', 0, size);
      size += count;
    }
    throw limitExceeded(limit, 'file size', Math.max(fstatSync(fd).size, buffer.length));
  } finally {
    closeSync(fd);
  }
}
