import { syscall } from '../syscalls.ts';

const WNOHANG = 1;
const CHECK_MS = 1000;

interface Waiting {
  readonly resolve: (status: number) => void;
  readonly reject: (error: unknown) => void;
}

/** Child processes started here and not yet reaped, by pid. */
const running = new Map<number, Waiting>();
let listens = false;
/** A signal listener alone does not keep the event loop alive. */
let keepAlive: NodeJS.Timeout | undefined;

/** Resolves with the child's exit status, or 128 plus the signal that killed it. Call once per child. */
export function exitOf(pid: number): Promise<number> {
  return new Promise((resolve, reject) => {
    if (!listens) process.on('SIGCHLD', reap);
    listens = true;
    running.set(pid, { resolve, reject });
    keepAlive ??= setInterval(reap, CHECK_MS);
    reap();
  });
}

/** SIGCHLD signals can coalesce, so all our children are polled. Children of other code are left alone. */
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
