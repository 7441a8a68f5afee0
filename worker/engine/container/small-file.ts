import { closeSync, type Mode, open, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';

const openFile = promisify(open);

/**
 * Writes a few lines, in place and without a sync. Only opening waits for the disk: the write copies into
 * the page cache, which costs less than two more trips to the thread pool.
 */
export async function writeSmallFile(
  path: string,
  text: string,
  { flag = 'w', mode = 0o666 }: { flag?: string; mode?: Mode } = {},
): Promise<void> {
  const fd = await openFile(path, flag, mode);
  try {
    if (text) writeFileSync(fd, text);
  } finally {
    closeSync(fd);
  }
}
