import { type Clock, systemClock, type Timer } from '../../common/async/clock.ts';

/** Real time, for tests with real processes, in which a long wait can be cut short. */
export class HurriedClock implements Clock {
  readonly now = systemClock.now;
  readonly monotonic = systemClock.monotonic;
  readonly #waiting = new Map<() => void, number>();

  setTimer(ms: number, fn: () => void): Timer {
    const cancel = () => {
      timer.cancel();
      this.#waiting.delete(fire);
    };
    const fire = () => {
      cancel();
      fn();
    };
    const timer = systemClock.setTimer(ms, fire);
    this.#waiting.set(fire, ms);
    return { cancel };
  }

  isWaitedFor(ms: number): boolean {
    return [...this.#waiting.values()].includes(ms);
  }

  /** Fires the timers that were set for exactly `ms`; false when there is none. */
  expire(ms: number): boolean {
    const due = [...this.#waiting].filter(([, length]) => length === ms);
    for (const [fire] of due) fire();
    return due.length > 0;
  }
}
