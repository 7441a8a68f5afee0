import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** Bytes in a directory's files, as Docker counts them: hard links once, directories not at all. */
export async function diskUsage(root: string): Promise<number> {
  const seen = new Set<string>();
  let total = 0;
  const pending = [root];
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    const stats = await lstat(path).catch(() => undefined);
    if (stats?.isDirectory()) {
      for (const name of await readdir(path).catch(() => [])) pending.push(join(path, name));
      continue;
    }
    const inode = `${stats?.dev}:${stats?.ino}`;
    if (!stats || seen.has(inode)) continue;
    if (stats.nlink > 1) seen.add(inode);
    total += stats.size;
  }
  return total;
}
