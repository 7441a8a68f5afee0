import { readdir, readFile } from 'node:fs/promises';

/** The processes that have each of `phrases` among their arguments. */
export async function processesWith(...phrases: (readonly string[])[]): Promise<number[]> {
  const found: number[] = [];
  for (const pid of (await readdir('/proc').catch(() => [])).map(Number).filter(Boolean)) {
    const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    if (phrases.every((words) => line.includes(`\0${words.join('\0')}\0`))) found.push(pid);
  }
  return found;
}
