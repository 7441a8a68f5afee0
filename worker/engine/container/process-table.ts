import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { SwarmError } from '../../../common/base/errors.ts';
import { statFields } from '../../../common/system/process/process-stat.ts';
import { readOrEmpty } from '../../runtime/system/optional-files.ts';

const TICKS_PER_SECOND = 100;

export interface ProcessTable {
  readonly Titles: readonly string[];
  readonly Processes: readonly (readonly string[])[];
}

/**
 * Runs the host's `ps` with the user's options, filtered to `pids`. Throws SWM_INVALID_ARGUMENT.
 */
export async function processesByPs(
  pids: readonly number[],
  options: string,
): Promise<ProcessTable> {
  const args = [...options.split(/\s+/).filter(Boolean), `-q${pids.join()}`];
  const { stdout } = await promisify(execFile)('ps', args).catch((error) => {
    if (error.code === 'ENOENT') {
      const hint = 'Install procps on the node, or omit the ps options.';
      throw new SwarmError('SWM_FAILED_PRECONDITION', 'ps is not installed on this node', { hint });
    }
    throw new SwarmError('SWM_INVALID_ARGUMENT', `ps: ${error.stderr.trim() || error.message}`);
  });
  return readTable(stdout, pids);
}

/** The last column may contain spaces. Throws SWM_INVALID_ARGUMENT without a `PID` column. */
function readTable(text: string, pids: readonly number[]): ProcessTable {
  const [titles = [], ...rows] = text
    .split('\n')
    .filter(Boolean)
    .map((line) => line.trim().split(/\s+/));
  const at = titles.indexOf('PID');
  if (at < 0) throw new SwarmError('SWM_INVALID_ARGUMENT', "Couldn't find PID field in ps output");
  const last = titles.length - 1;
  return {
    Titles: titles,
    Processes: rows
      .filter((row) => pids.includes(Number(row[at])))
      .map((row) => [...row.slice(0, last), row.slice(last).join(' ')]),
  };
}

/** The equivalent of `ps -ef` for these processes. */
export async function processTable(pids: readonly number[]): Promise<ProcessTable> {
  const [passwd, stat, uptime] = await Promise.all([
    readOrEmpty('/etc/passwd'),
    readFile('/proc/stat', 'utf8'),
    readFile('/proc/uptime', 'utf8'),
  ]);
  const names = new Map(
    passwd.split('\n').map((line) => {
      const [name = '', , uid = ''] = line.split(':');
      return [uid, name] as const;
    }),
  );
  const bootTime = Number(/^btime (\d+)$/m.exec(stat)?.[1] ?? 0);
  const now = { bootTime, uptime: Number.parseFloat(uptime), names };
  const rows = await Promise.all(pids.map((pid) => processRow(pid, now)));
  return {
    Titles: ['UID', 'PID', 'PPID', 'C', 'STIME', 'TTY', 'TIME', 'CMD'],
    Processes: rows.filter((row) => row !== undefined),
  };
}

/** Undefined if the process has already exited. */
async function processRow(
  pid: number,
  now: { bootTime: number; uptime: number; names: ReadonlyMap<string, string> },
): Promise<string[] | undefined> {
  try {
    const [stat, status, cmdline] = await Promise.all([
      readFile(`/proc/${pid}/stat`, 'utf8'),
      readFile(`/proc/${pid}/status`, 'utf8'),
      readFile(`/proc/${pid}/cmdline`, 'utf8'),
    ]);
    const field = statFields(stat);
    const command = cmdline.split('\0').filter(Boolean).join(' ');
    const uid = /^Uid:\s+(\d+)/m.exec(status)?.[1] ?? '0';
    const seconds = (Number(field(14)) + Number(field(15))) / TICKS_PER_SECOND;
    const startedAfterBoot = Number(field(22)) / TICKS_PER_SECOND;
    const lifetime = Math.max(1, now.uptime - startedAfterBoot);
    return [
      now.names.get(uid) ?? uid,
      String(pid),
      field(4),
      String(Math.min(99, Math.floor((100 * seconds) / lifetime))),
      clockTime(new Date((now.bootTime + startedAfterBoot) * 1000)),
      terminalName(Number(field(7))),
      duration(seconds),
      command || `[${field(2)}]`,
    ];
  } catch {
    return undefined;
  }
}

const two = (value: number): string => String(value).padStart(2, '0');

const clockTime = (time: Date): string => `${two(time.getHours())}:${two(time.getMinutes())}`;

function duration(seconds: number): string {
  const whole = Math.floor(seconds);
  return [Math.floor(whole / 3600), Math.floor(whole / 60) % 60, whole % 60].map(two).join(':');
}

/** Container terminals are pseudo-terminals: majors 136 to 143. */
function terminalName(device: number): string {
  if (device === 0) return '?';
  const major = (device >> 8) & 0xfff;
  const minor = (device & 0xff) | ((device >> 12) & 0xfff00);
  return major >= 136 && major <= 143 ? `pts/${(major - 136) * 256 + minor}` : `${major},${minor}`;
}
