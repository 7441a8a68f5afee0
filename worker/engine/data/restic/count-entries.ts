import { lstat, opendir } from 'node:fs/promises';

/** The regular files and directories at and below `path`, as restic's summary counts them. */
export async function countEntries(path: string, signal: AbortSignal): Promise<number> {
  const stats = await lstat(path);
  if (!stats.isDirectory()) return Number(stats.isFile());
  // latin1 keeps names that are not UTF-8.
  const pending = [Buffer.from(path).toString('latin1')];
  const options = { encoding: 'latin1', bufferSize: 512 } as const;
  let count = 0;
  for (let dir = pending.pop(); dir !== undefined; dir = pending.pop()) {
    signal.throwIfAborted();
    count++;
    for await (const entry of await opendir(Buffer.from(dir, 'latin1'), options)) {
      if (entry.isDirectory()) pending.push(`${dir}/${entry.name}`);
      else if (entry.isFile()) count++;
    }
  }
  return count;
}
