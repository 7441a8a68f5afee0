import type { Clock, Timer } from './clock.ts';

/**
 * Calls `act` at once after a quiet time, and at most once per interval during a burst. A write on
 * the thread pool wakes two threads however small it is, so a burst's writes are worth joining.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #act: () => void;
  #quietAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(clock: Clock, intervalMs: number, act: () => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#act = act;
  }

  request(): void {
    if (this.#timer) return;
    const waitMs = this.#quietAt - this.#clock.monotonic();
    if (waitMs > 0) this.#timer = this.#clock.setTimer(waitMs, () => this.#run());
    else this.#run();
  }

  /** Serves a waiting request now. */
  flush(): void {
    if (this.#timer) this.#run();
  }

  #run(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#quietAt = this.#clock.monotonic() + this.#intervalMs;
    this.#act();
  }
}
