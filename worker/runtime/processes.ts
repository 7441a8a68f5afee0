import { readdir } from 'node:fs/promises';
import { readOrEmpty } from './optional-files.ts';

/** The processes that have each of `phrases` among their arguments. */
export async function processesWith(...phrases: (readonly string[])[]): Promise<number[]> {
  const found: number[] = [];
  for (const pid of (await readdir('/proc').catch(() => [])).map(Number).filter(Boolean)) {
    const line = await readOrEmpty(`/proc/${pid}/cmdline`);
    if (phrases.every((words) => line.includes(`\0${words.join('\0')}\0`))) found.push(pid);
  }
  return found;
}

/** The PID in `pidFile`, if that process has `argument` on its command line: PIDs are reused. */
export async function runningPid(pidFile: string, argument: string): Promise<number | undefined> {
  const pid = Number.parseInt(await readOrEmpty(pidFile), 10);
  return (await readOrEmpty(`/proc/${pid}/cmdline`)).includes(argument) ? pid : undefined;
}

/** Returns false if the process has already exited. */
export function kill(pid: number, signal: number | NodeJS.Signals = 'SIGKILL'): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
