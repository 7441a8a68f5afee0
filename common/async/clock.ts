/** Time as it is passed in: pure code never asks the machine. All values are milliseconds. */
export interface Clock {
  /** Wall clock, milliseconds since the epoch. */
  now(): number;
  /** Never goes back; its zero has no meaning. */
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
    // Of a timer without a reference Node keeps the time, and wakes up then for nothing.
    return { cancel: () => clearTimeout(handle.ref()) };
  },
};

/**
 * How long to wait for the next beat of something that goes on at rest: multiples of `periodMs`, so that
 * all such work of a process is done at one moment. To wake up costs more than most of it.
 */
export function untilNextTick(clock: Pick<Clock, 'monotonic'>, periodMs: number): number {
  const left = periodMs - (clock.monotonic() % periodMs);
  // Timers may fire a little early: that is no new beat.
  return left < periodMs / 2 ? left + periodMs : left;
}

/** The longest that Node can wait at once. What is longer would fire after a millisecond. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/** Resolves after `ms` of `clock`; rejects with the signal's reason when aborted first. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const onAbort = () => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.setTimer(ms, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}
