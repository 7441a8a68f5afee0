import { readlinkSync } from 'node:fs';
import { argumentsOf, findProcesses } from '../../bench/support/processes.ts';

const SHIM = 'containerd-shim-runc-v2';

/**
 * The ids of the containers that have a shim on a host, each with the shim's process on this machine.
 * `init` is the first process of the host.
 */
export function shimsOf(init: string): Map<string, number> {
  const host = pidNamespaceOf(init);
  const shims = findProcesses(([program]) => program?.endsWith(SHIM) === true);
  return new Map(
    shims.filter((pid) => pidNamespaceOf(pid) === host).map((pid) => [idOf(pid), pid]),
  );
}

function idOf(shim: number): string {
  const words = argumentsOf(shim);
  return words[words.indexOf('-id') + 1] ?? '';
}

function pidNamespaceOf(pid: number | string): string {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    return ''; // It is gone.
  }
}
