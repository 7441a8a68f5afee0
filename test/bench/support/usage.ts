import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export interface Usage {
  /** User and system time. */
  readonly cpuMs: number;
  readonly peakMiB: number;
}

/** Bash prints milliseconds; GNU time has the peak RSS, but only hundredths of a second. */
const TIMED = `TIMEFORMAT='%3U %3S'; time "$@" >/dev/null; /usr/bin/time -f %M "$@" >/dev/null`;

/** Runs a command twice: for its CPU time, and for its memory. Rejects if it fails. */
export async function usageOf(command: readonly string[]): Promise<Usage> {
  const { stderr } = await promisify(execFile)('bash', ['-ec', TIMED, 'bash', ...command]);
  const [user = 0, system = 0, peakKiB = 0] = stderr.trim().split(/\s+/).slice(-3).map(Number);
  return { cpuMs: 1000 * (user + system), peakMiB: peakKiB / 1024 };
}
