import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { statFields } from './process-stat.ts';

/** The nice value: about 30 times the CPU share of a normal process under contention. */
const RAISED = -15;
const NORMAL = 0;

let isRaised = false;

/**
 * Raises the CPU priority of this process: under contention, a starved manager cannot answer the
 * other managers, nor a node any manager. Does nothing without the required privilege.
 */
export function raisePriority(): void {
  try {
    setPriority(RAISED);
    isRaised = true;
    // On Linux the nice value is per thread; new threads inherit it from their creator.
    for (const thread of readdirSync('/proc/self/task')) raiseThread(Number(thread));
    // With autogroup scheduling the kernel divides CPU time between sessions first, so the
    // session's nice value decides. A daemon started by hand shares its shell's session with other
    // processes.
    if (leadsSession()) writeFileSync('/proc/self/autogroup', String(RAISED));
  } catch {
    // Not permitted, or a kernel without autogroups.
  }
}

function leadsSession(): boolean {
  const field = statFields(readFileSync('/proc/self/stat', 'utf8'));
  const [pid, session] = [field(1), field(6)];
  return session === pid;
}

function raiseThread(id: number): void {
  try {
    setPriority(id, RAISED);
  } catch {
    // The thread has exited.
  }
}

/** Runs `start` at normal priority, so that the process it spawns does not inherit the raised one. */
export function atNormalPriority<T>(start: () => T): T {
  if (!isRaised) return start();
  setPriority(NORMAL);
  try {
    return start();
  } finally {
    setPriority(RAISED);
  }
}
