import { type ChildProcess, fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { statFields } from '../../../common/system/process/process-stat.ts';
import type { Order, Outcome } from './messages.ts';

export interface RunnerProcessInit {
  /** The program to run: it answers each `Order` with an `Outcome`. */
  readonly script?: URL;
  readonly nodeOptions?: readonly string[];
  /** CPU time per seed. Unlike elapsed time, it does not grow on a loaded machine. */
  readonly cpuLimitMs?: number;
  /** Elapsed time per seed, for a run that blocks without using CPU. */
  readonly timeoutMs?: number;
}

/** Beside this file, compiled or not. */
const SCRIPT = new URL(`./runner${import.meta.url.slice(-3)}`, import.meta.url);
/** A run needs a few seconds at most, including the start of the process. */
const CPU_LIMIT_MS = 60_000;
const TIMEOUT_MS = 240_000;
const WATCHDOG_MS = 250;
/** The unit of the times in `/proc/PID/stat`. */
const CLOCK_TICK_MS = 10;

/** A child process that runs seeds, with a watchdog: a synchronous loop cannot be stopped from inside. */
export class RunnerProcess {
  readonly #init: RunnerProcessInit;
  readonly #child: ChildProcess;

  constructor(init: RunnerProcessInit) {
    const { script = SCRIPT, nodeOptions = [] } = init;
    this.#init = init;
    this.#child = fork(script, { execArgv: [...process.execArgv, ...nodeOptions] });
  }

  /** The outcome of the seed, or the reason why there is none; the process is then gone. */
  run(order: Order): Promise<Outcome | string> {
    const child = this.#child;
    const { cpuLimitMs = CPU_LIMIT_MS, timeoutMs = TIMEOUT_MS } = this.#init;
    const cpuDeadline = this.#cpuMs() + cpuLimitMs;
    const deadline = performance.now() + timeoutMs;
    return new Promise((resolve) => {
      const done = (outcome: Outcome | string) => {
        clearInterval(watchdog);
        child.removeAllListeners();
        if (typeof outcome === 'string') child.kill('SIGKILL');
        resolve(outcome);
      };
      const watchdog = setInterval(() => {
        if (this.#cpuMs() > cpuDeadline) {
          done(`stuck in a loop: no result after ${cpuLimitMs / 1_000} s of CPU time`);
        } else if (performance.now() > deadline) {
          done(`blocked: no result after ${timeoutMs / 1_000} s`);
        }
      }, WATCHDOG_MS);
      child.once('message', (outcome) => done(outcome as Outcome));
      child.once('exit', (code, signal) => done(`its process ended with ${signal ?? code}`));
      child.once('error', (error) => done(error.message));
      child.send(order);
    });
  }

  end(): void {
    this.#child.disconnect();
  }

  /** User and system time so far. */
  #cpuMs(): number {
    const field = statFields(readFileSync(`/proc/${this.#child.pid}/stat`, 'utf8'));
    return (Number(field(14)) + Number(field(15))) * CLOCK_TICK_MS;
  }
}
