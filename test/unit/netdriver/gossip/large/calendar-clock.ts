import { setImmediate } from 'node:timers/promises';
import { type Clock, type Timer, timerDelay } from '../../../../../common/async/clock.ts';

/** Virtual time in whole milliseconds. Unlike in `VirtualClock`, a timer costs O(1), however many wait. */
export class CalendarClock implements Clock {
  #time = 1_000_000;
  readonly #due = new Map<number, Set<() => void>>();

  now(): number {
    return this.#time;
  }

  monotonic(): number {
    return this.#time;
  }

  setTimer(ms: number, fn: () => void): Timer {
    const at = this.#time + timerDelay(ms);
    const slot = this.#due.get(at) ?? new Set();
    const entry = () => fn();
    this.#due.set(at, slot.add(entry));
    return { cancel: () => void slot.delete(entry) };
  }

  /** Promises settle after each millisecond. */
  async advance(ms: number): Promise<void> {
    await setImmediate();
    for (const end = this.#time + ms; this.#time < end; ) {
      const slot = this.#due.get(++this.#time);
      this.#due.delete(this.#time);
      if (!slot?.size) continue;
      for (const fn of slot) fn();
      await setImmediate();
    }
  }

  /** Returns the time until `condition` held. */
  async until(condition: () => boolean, limitMs: number): Promise<number> {
    const start = this.#time;
    while (!condition()) {
      if (this.#time - start >= limitMs) throw new Error(`not within ${limitMs} ms: ${condition}`);
      await this.advance(10);
    }
    return this.#time - start;
  }
}
