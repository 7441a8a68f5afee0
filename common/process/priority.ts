import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { statFields } from './process-stat.ts';

/** What the kernel calls nice: thirty times the share of others, where there is too little for all. */
const RAISED = -15;
const NORMAL = 0;

let isRaised = false;

/**
 * Puts this process before others when there is more to do than there are processors: a manager that waits
 * for one cannot answer the other managers, and a node none of them. Without the right to do so nothing
 * changes.
 */
export function raisePriority(): void {
  try {
    setPriority(RAISED);
    isRaised = true;
    // On Linux each thread has its own; those to come have that of the thread that starts them.
    for (const thread of readdirSync('/proc/self/task')) raiseThread(Number(thread));
    // Where the kernel shares the processors between sessions first, this is what counts. A daemon that is
    // started by hand is in the session of a shell, with whatever else runs there.
    if (leadsSession()) writeFileSync('/proc/self/autogroup', String(RAISED));
  } catch {
    // Not allowed, or a kernel without sessions in mind.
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
    // It has ended.
  }
}

/** Runs `start`, which starts a process that is to be one of many: it has the priority of this thread. */
export function atNormalPriority<T>(start: () => T): T {
  if (!isRaised) return start();
  setPriority(NORMAL);
  try {
    return start();
  } finally {
    setPriority(RAISED);
  }
}
