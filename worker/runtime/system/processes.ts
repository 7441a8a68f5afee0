import { readdir } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { statFields } from '../../../common/system/process/process-stat.ts';
import { readOrEmpty } from './optional-files.ts';

const PF_EXITING = 0x4;
const PF_KTHREAD = 0x20_0000;
const EXEC_POLL_MS = 5;
const EXEC_POLLS_MAX = 2_000;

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
  return (await commandLine(pid)).includes(argument) ? pid : undefined;
}

/** Waits for a process that is in execve, where its command line is as empty as a dead one's. */
async function commandLine(pid: number): Promise<string> {
  for (let polls = 0; polls < EXEC_POLLS_MAX; polls++) {
    const line = await readOrEmpty(`/proc/${pid}/cmdline`);
    if (line) return line;
    const stat = await readOrEmpty(`/proc/${pid}/stat`);
    if (!stat || Number(statFields(stat)(9)) & (PF_EXITING | PF_KTHREAD)) break;
    await sleep(EXEC_POLL_MS);
  }
  return '';
}

/** Returns false if the process has already exited. */
export function kill(pid: number, signal: number | NodeJS.Signals = 'SIGKILL'): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}
