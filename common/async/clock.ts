import { waitFor } from './abort.ts';

/** An injectable clock, so that pure code never reads the system time. All values are milliseconds. */
export interface Clock {
  /** Wall clock, milliseconds since the epoch. */
  now(): number;
  /** Monotonic time; its origin is arbitrary. */
  monotonic(): number;
  /**
   * Calls `fn` once after `timerDelay(ms)`, however long that is; never if it is Infinity. It may fire
   * less than a millisecond early. The returned timer does not keep the process alive.
   */
  setTimer(ms: number, fn: () => void): Timer;
}

export interface Timer {
  cancel(): void;
}

/**
 * The delay of a timer that is set for `ms`: whole milliseconds, at least one. Node would round down, so
 * code that waits for the time remaining until a deadline would usually wake before it and run twice.
 * The minimum guarantees that such code makes progress, however little time remains.
 */
export function timerDelay(ms: number): number {
  return Math.max(1, Math.ceil(ms));
}

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  setTimer(ms, fn) {
    let handle: NodeJS.Timeout;
    const wait = (left: number) => {
      const part = Math.min(left, TIMEOUT_MAX_MS);
      handle = setTimeout(() => (left > part ? wait(left - part) : fn()), part);
      handle.unref();
    };
    wait(timerDelay(ms));
    // Node.js still wakes up for a cancelled timer that is unreferenced, so reference it first.
    return { cancel: () => clearTimeout(handle.ref()) };
  },
};

/**
 * The delay until the next multiple of `periodMs`. Aligns the periodic work of an idle process on
 * one wake-up, which costs more than most of that work.
 */
export function untilNextTick(clock: Pick<Clock, 'monotonic'>, periodMs: number): number {
  const left = periodMs - (clock.monotonic() % periodMs);
  // A timer that fired slightly early must not cause a second tick.
  return left < periodMs / 2 ? left + periodMs : left;
}

/** The maximum delay of `setTimeout`. A longer one would fire after a millisecond. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/** Resolves after `ms` of `clock`; rejects with the signal's reason when aborted first. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return waitFor(signal, (resolve) => {
    const timer = clock.setTimer(ms, resolve);
    return () => timer.cancel();
  });
}
