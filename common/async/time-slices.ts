import type { Clock } from './clock.ts';
import { nextTurn, type YieldTurn } from './yield-turn.ts';

/** The dependencies of long-running work that yields to the event loop. */
export interface Pacing {
  readonly clock: Clock;
  /** `nextTurn` by default; the daemon passes the one of its `TurnQueue`. */
  readonly yieldTurn?: YieldTurn | undefined;
}

/** Work that yields wherever it may be paused; `TimeSlices.run` runs it. */
export type Steps<T = void> = Generator<void, T, void>;

/** Milliseconds of work before yielding to the event loop. */
const SLICE_MS = 5;

/**
 * Splits long-running work into time slices and yields to the event loop between them. Check after
 * every step; a step must be much shorter than a slice:
 *
 *   const slices = new TimeSlices(components, 'walk over all items');
 *   for (const item of items) {
 *     step(item);
 *     if (slices.isUsedUp) await slices.next();
 *   }
 */
export class TimeSlices {
  readonly #clock: Clock;
  readonly #yieldTurn: YieldTurn;
  readonly #what: string;
  #until = 0;

  /** Starts the first slice. */
  constructor({ clock, yieldTurn = nextTurn }: Pacing, what: string) {
    this.#clock = clock;
    this.#yieldTurn = yieldTurn;
    this.#what = what;
    this.begin();
  }

  /**
   * Starts a slice. Call it only when this work has not yet run in the current event loop
   * iteration.
   */
  begin(): void {
    this.#until = this.#clock.monotonic() + SLICE_MS;
  }

  get isUsedUp(): boolean {
    return this.#clock.monotonic() >= this.#until;
  }

  /** Resolves in the next slice. */
  async next(): Promise<void> {
    await this.#yieldTurn(this.#what);
    this.begin();
  }

  /** Runs a generator to its end, checking the slice at each `yield`. */
  async run<T>(steps: Iterator<void, T, void>): Promise<T> {
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      if (this.isUsedUp) await this.next();
    }
  }
}
