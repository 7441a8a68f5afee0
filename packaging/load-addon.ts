// Part of the daemon's bundle. Overwriting a mapped library, as `cp` does, crashes the processes that
// use it, so they map a private copy.
import { closeSync, constants, openSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** An unnamed file in the given directory. Node.js lacks the constant. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;

/** Returns the exports of the addon `file` beside the bundle. */
export function loadAddon(file: string): unknown {
  const path = join(import.meta.dirname, file);
  const code = readFileSync(path);
  for (const directory of ['/dev/shm', tmpdir(), import.meta.dirname]) {
    try {
      return loadCopy(code, directory);
    } catch {
      // The directory is full, read-only or mounted noexec.
    }
  }
  return dlopen(path);
}

/** The descriptor stays open: glibc would take another library with the same path for this one. */
function loadCopy(code: Buffer, directory: string): unknown {
  const fd = openSync(directory, O_TMPFILE | constants.O_RDWR, 0o500);
  try {
    writeFileSync(fd, code);
    return dlopen(`/proc/self/fd/${fd}`);
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

function dlopen(path: string): unknown {
  const addon = { exports: {} };
  process.dlopen(addon, path);
  return addon.exports;
}
