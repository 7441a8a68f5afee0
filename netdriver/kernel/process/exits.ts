import { syscall } from '../syscalls.ts';

const WNOHANG = 1;
const CHECK_MS = 1000;

interface Waiting {
  readonly resolve: (status: number) => void;
  readonly reject: (error: unknown) => void;
}

/** Children that were started here and have not been seen to end, by process id. */
const running = new Map<number, Waiting>();
let listens = false;
/** A listener for signals alone does not keep a process alive while it waits for an answer. */
let keepAlive: NodeJS.Timeout | undefined;

/**
 * Resolves when the child ends: with its exit status, or with 128 and the signal that ended it. To be
 * called once for each child.
 */
export function exitOf(pid: number): Promise<number> {
  return new Promise((resolve, reject) => {
    if (!listens) process.on('SIGCHLD', reap);
    listens = true;
    running.set(pid, { resolve, reject });
    keepAlive ??= setInterval(reap, CHECK_MS);
    reap();
  });
}

/** Signals of several children may come as one, so all are asked; other code's are left to it. */
function reap(): void {
  for (const [pid, { resolve, reject }] of running) {
    try {
      const wait = new Int32Array(1);
      if (syscall('waitpid', pid, wait, WNOHANG) === 0) continue;
      const status = wait[0] ?? 0;
      const signal = status & 0x7f;
      resolve(signal === 0 ? (status >> 8) & 0xff : 128 + signal);
    } catch (error) {
      reject(error);
    }
    running.delete(pid);
  }
  if (running.size > 0) return;
  clearInterval(keepAlive);
  keepAlive = undefined;
}
