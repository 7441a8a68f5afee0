import { readdirSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import koffi from 'koffi';

type Matches = (args: readonly string[]) => boolean;

/** Field numbers of /proc/PID/stat, as in proc(5). */
const STAT = { cutime: 16, cstime: 17, starttime: 22 } as const;
const TICK_MS = 10;
const clockGettime = koffi.load(null).func('int clock_gettime(int, void *)');

/** The lowest id of a process whose arguments satisfy `matches`; throws when there is none. */
export function findProcess(what: string, matches: Matches): number {
  const [found] = findProcesses(matches);
  if (found === undefined) throw new Error(`no process runs ${what}`);
  return found;
}

export function findProcesses(matches: Matches): number[] {
  const ids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return ids.sort((a, b) => a - b).filter((pid) => matches(argumentsOf(pid)));
}

/** Milliseconds since the epoch, to a hundredth of a second. */
export function startedAt(pid: number): number {
  const uptime = Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]);
  return Date.now() - uptime * 1000 + statField(pid, STAT.starttime) * TICK_MS;
}

/** The CPU time of a process's threads, past ones included, and of the children that it has reaped. */
export function cpuMs(pid: number): number {
  const time = new BigInt64Array(2);
  // The process's scheduler clock, as in clock_getcpuclockid(3): /proc/PID/stat rounds to ticks.
  if (clockGettime((~pid << 3) | 2, time) !== 0) throw new Error(`no process ${pid}`);
  const children = statField(pid, STAT.cutime) + statField(pid, STAT.cstime);
  return Number(time[0]) * 1000 + Number(time[1]) / 1e6 + children * TICK_MS;
}

/** The time that all CPUs of the machine have been busy. */
export function machineCpuMs(): number {
  const busy = cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq);
  return busy.reduce((sum, each) => sum + each, 0);
}

function statField(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The second field is the name, which may contain spaces.
  return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[field - 3]);
}

/** MiB: `rss` counts shared pages whole, `pss` by share. */
export function memoryOf(pid: number): { rss: number; pss: number; anonymous: number } {
  const rollup = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  const mib = (name: string) => {
    return Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(rollup)?.[1]) / 1024;
  };
  return { rss: mib('Rss'), pss: mib('Pss'), anonymous: mib('Anonymous') };
}

/** A process and all that it started and are still there. */
export function familyOf(pid: number): number[] {
  return [pid, ...childrenOf(pid).flatMap(familyOf)];
}

export function childrenOf(pid: number): number[] {
  const threads = `/proc/${pid}/task`;
  try {
    return readdirSync(threads).flatMap((thread) =>
      readFileSync(`${threads}/${thread}/children`, 'utf8').split(' ').filter(Boolean).map(Number),
    );
  } catch {
    return []; // It is gone.
  }
}

export function argumentsOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
  } catch {
    return []; // It is gone.
  }
}
