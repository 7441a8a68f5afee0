import { existsSync } from 'node:fs';
import { statFields } from '../../../common/system/process/process-stat.ts';
import { readOrEmptySync } from '../system/optional-files.ts';
import type { UnreapedProcess } from './watchdog.ts';

const FIELD = { parent: 4, flags: 9, threads: 20, exitStatus: 52 } as const;
const PF_EXITING = 4;

/**
 * The first process of a container, if it has ended and is still the child of its shim. It need not be a zombie:
 * the kernel holds it back until the shim has reaped what `exec` started beside it.
 */
export function unreapedProcess(containerId: string, pid: number): UnreapedProcess | undefined {
  const field = statFields(readOrEmptySync(`/proc/${pid}/stat`));
  // A program may end its first thread, and go on with the others.
  if (!(Number(field(FIELD.flags)) & PF_EXITING) || field(FIELD.threads) !== '1') return undefined;
  const shimPid = Number(field(FIELD.parent));
  // The number may have been given to another program since.
  if (!readOrEmptySync(`/proc/${shimPid}/cmdline`).includes(`\0-id\0${containerId}\0`))
    return undefined;
  // As waitpid(2) has it.
  const status = Number(field(FIELD.exitStatus));
  const signal = status & 0x7f;
  return { shimPid, exitCode: signal > 0 ? 128 + signal : status >> 8 };
}

export function isGone(pid: number): boolean {
  return !existsSync(`/proc/${pid}`);
}
