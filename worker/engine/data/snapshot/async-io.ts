import { constants, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ignoringErrors } from '../../../../common/base/system-errors.ts';
import { readOrEmptySync } from '../../../runtime/system/optional-files.ts';

/** An asynchronous write sets the ctime when it is submitted, and may be in flight this much longer. */
export const ASYNC_WRITE_MS = 120_000;
/** Processes and their descriptors come and go. */
const GONE = ['ENOENT', 'ENODEV', 'ESRCH', 'ESTALE', 'EACCES'];

/**
 * The inodes that processes in `cgroupDirs` may write with O_DIRECT through AIO or io_uring. Such a write
 * holds no lock while it is in flight, so nothing can wait for it.
 */
export function asyncWrittenInodes(cgroupDirs: readonly string[]): Set<bigint> {
  const hasRing = (pid: string) => /\[(aio|io_uring)\]/.test(readOrEmptySync(`/proc/${pid}/maps`));
  return new Set(cgroupDirs.flatMap(processesIn).filter(hasRing).flatMap(directInodes));
}

function processesIn(dir: string): string[] {
  const entries = ignoringErrors(GONE, () => readdirSync(dir, { withFileTypes: true })) ?? [];
  return [
    ...readOrEmptySync(join(dir, 'cgroup.procs')).split('\n').filter(Boolean),
    ...entries.flatMap((entry) => (entry.isDirectory() ? processesIn(join(dir, entry.name)) : [])),
  ];
}

function directInodes(pid: string): bigint[] {
  return (ignoringErrors(GONE, () => readdirSync(`/proc/${pid}/fd`)) ?? []).flatMap((fd) => {
    const [, flags = '0'] =
      /^flags:\s*(\d+)/m.exec(readOrEmptySync(`/proc/${pid}/fdinfo/${fd}`)) ?? [];
    if (!(Number.parseInt(flags, 8) & constants.O_DIRECT)) return [];
    return (
      ignoringErrors(GONE, () => statSync(`/proc/${pid}/fd/${fd}`, { bigint: true }).ino) ?? []
    );
  });
}
