import type { Clock, Timer } from '../../common/async/clock.ts';
import { COALESCE_MS } from './constants.ts';

/** The tick interval after a longer idle time, aligned with the daemon's other wake-ups. */
const IDLE_TICK_MS = 500;
/** The longest idle time, because some checks are polled. */
const REST_MAX_MS = 1_000;
/** Timers may fire a little early. */
const EARLY_MS = 5;

export interface TickerInit {
  /** Receives the length of the planned idle time. */
  readonly act: (restedMs: number) => void;
  /** For how long there is nothing to do. */
  readonly restMs: () => number;
}

/** Runs gossip's work on ticks of `COALESCE_MS`, skipping idle ticks. */
export class Ticker {
  readonly #clock: Clock;
  readonly #init: TickerInit;
  #timer: Timer | undefined;
  #lastAt = 0;
  #dueAt = 0;

  constructor(components: { readonly clock: Clock }, init: TickerInit) {
    this.#clock = components.clock;
    this.#init = init;
  }

  start(): void {
    this.#lastAt = this.#clock.monotonic();
    this.#wait(0);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Requests a run at the next tick. */
  soon(): void {
    if (!this.#timer || this.#dueAt - this.#clock.monotonic() <= COALESCE_MS) return;
    this.#timer.cancel();
    this.#wait(0);
  }

  #wait(restMs: number): void {
    const now = this.#clock.monotonic();
    const tickMs = restMs >= IDLE_TICK_MS ? IDLE_TICK_MS : COALESCE_MS;
    const leastMs = Math.min(REST_MAX_MS, Math.max(restMs, COALESCE_MS / 2)) - EARLY_MS;
    this.#dueAt = tickMs * Math.ceil((now + leastMs) / tickMs);
    this.#timer = this.#clock.setTimer(this.#dueAt - now, () => this.#fire());
  }

  #fire(): void {
    const restedMs = this.#dueAt - this.#lastAt;
    this.#lastAt = this.#clock.monotonic();
    this.#init.act(restedMs);
    if (this.#timer) this.#wait(this.#init.restMs());
  }
}
