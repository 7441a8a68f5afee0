import { type Clock, type Timer, timerDelay } from '../../../common/async/clock.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { Violation, type World } from './world.ts';

export interface SimProcessInit {
  readonly name: string;
  /** How fast its clock runs: 1.01 gains ten milliseconds a second. */
  readonly clockRate?: number;
  /** Of its wall clock, milliseconds. */
  readonly clockOffset?: number;
  /** Milliseconds that go by between two looks at the clock: long work then uses up its slices. */
  readonly cpuMs?: number;
}

/** What a process that starves gets at a time. */
const MOMENT_MS = 2;
/** Node counts timers in whole milliseconds, so they can fire early. */
const EARLY_MAX_MS = 0.5;
/** So many timers of the shortest delay within one second are a busy loop. */
const SHORT_TIMERS_MAX = 500;
export const EPOCH_MS = Date.UTC(2026, 0, 1);

/**
 * One life of a process. All that reaches it goes through `deliver`: after its end nothing does, and
 * while it is frozen everything waits. What is left of its code then waits for ever.
 */
export class SimProcess {
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly #world: World;
  readonly #onEnd = new Set<() => void>();
  #frozen: (() => void)[] | undefined;
  #ended = false;
  #shortTimers = { second: 0, count: 0 };

  constructor(world: World, init: SimProcessInit) {
    this.#world = world;
    this.name = init.name;
    this.random = world.random();
    this.clock = this.#newClock(init);
  }

  get ended(): boolean {
    return this.#ended;
  }

  get frozen(): boolean {
    return this.#frozen !== undefined;
  }

  /** Calls `run` after `delayMs` of real time, if the process is still there then. */
  schedule(delayMs: number, run: () => void): Timer {
    const event = this.#world.schedule(delayMs, () => this.deliver(run));
    return {
      cancel: () => {
        event.cancelled = true;
      },
    };
  }

  deliver(run: () => void): void {
    if (this.#ended) return;
    if (this.#frozen) {
      this.#frozen.push(run);
      return;
    }
    this.#world.touched.add(this);
    run();
  }

  /** What code of this process asks of the outside: after its end nothing is done, nor answered. */
  async outside<T>(work: () => Promise<T>): Promise<T> {
    if (this.#ended) return forever();
    const result = await work();
    return this.#ended ? forever() : result;
  }

  /** The process gets no time, as if it were swapped out; the world goes on. */
  freeze(): void {
    if (!this.#ended) this.#frozen ??= [];
  }

  /** Everything that came meanwhile happens now, one after the other. */
  thaw(): void {
    const waiting = this.#frozen ?? [];
    this.#frozen = undefined;
    for (const run of waiting) this.#world.schedule(0, () => this.deliver(run));
  }

  /**
   * From now on it gets a processor only now and then, for a moment: in between it stands still, for half
   * of `stallMs` to all of it. Returns what ends that.
   */
  starve(stallMs: number, random: Random): () => void {
    let isOver = false;
    const stall = () => {
      if (isOver || this.#ended) return;
      this.freeze();
      this.#world.schedule(randomInt(random, stallMs / 2, stallMs), () => {
        this.thaw();
        this.#world.schedule(MOMENT_MS, stall);
      });
    };
    stall();
    return () => {
      isOver = true;
    };
  }

  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const listener of this.#onEnd) listener();
    this.#onEnd.clear();
  }

  onEnd(listener: () => void): () => void {
    this.#onEnd.add(listener);
    return () => this.#onEnd.delete(listener);
  }

  #newClock({ clockRate: rate = 1, clockOffset = 0, cpuMs = 0 }: SimProcessInit): Clock {
    const start = this.#world.time;
    const elapsed = () => (this.#world.time - start) * rate;
    const jitter = this.#world.random();
    let last = 0;
    return {
      monotonic: () => {
        last = Math.max(elapsed(), last + cpuMs);
        return last;
      },
      now: () => Math.floor(EPOCH_MS + clockOffset + start + elapsed()),
      setTimer: (ms, fn) => {
        let cancelled = false;
        const delay = timerDelay(ms);
        const timer = this.schedule((delay - jitter.float() * EARLY_MAX_MS) / rate, () => {
          if (cancelled) return;
          if (delay === 1) this.#countShortTimer(fn);
          fn();
        });
        return {
          cancel: () => {
            cancelled = true;
            timer.cancel();
          },
        };
      },
    };
  }

  /** A timer that keeps re-arming for a deadline in the past burns CPU, although time advances. */
  #countShortTimer(callback: () => void): void {
    const second = Math.floor(this.#world.time / 1_000);
    if (second !== this.#shortTimers.second) this.#shortTimers = { second, count: 0 };
    if (++this.#shortTimers.count <= SHORT_TIMERS_MAX) return;
    throw new Violation(
      `busy loop in ${this.name}: over ${SHORT_TIMERS_MAX} timers of 1 ms in a second, the last calls ${callback}`,
    );
  }
}

/** A promise of its own each time: one that all share would keep all that ever waited for it. */
function forever(): Promise<never> {
  return new Promise(() => undefined);
}
