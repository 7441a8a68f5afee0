import type { Clock, Timer } from '../../common/async/clock.ts';
import { COALESCE_MS } from './constants.ts';

/** After a longer rest the beats are these, at which other parts of the daemon wake up too. */
const REST_BEAT_MS = 500;
/** The longest rest: some things are only looked at now and then. */
const REST_MAX_MS = 1_000;
/** Timers may fire a little early. */
const EARLY_MS = 5;

export interface TickerInit {
  /** Told for how long it was not to be called. */
  readonly act: (restedMs: number) => void;
  /** For how long there is nothing to do. */
  readonly restMs: () => number;
}

/** Has the work of gossip done at beats of `COALESCE_MS`, and leaves out those with nothing to do. */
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

  /** There is something to do at the next beat. */
  soon(): void {
    if (!this.#timer || this.#dueAt - this.#clock.monotonic() <= COALESCE_MS) return;
    this.#timer.cancel();
    this.#wait(0);
  }

  #wait(restMs: number): void {
    const now = this.#clock.monotonic();
    const beatMs = restMs >= REST_BEAT_MS ? REST_BEAT_MS : COALESCE_MS;
    const leastMs = Math.min(REST_MAX_MS, Math.max(restMs, COALESCE_MS / 2)) - EARLY_MS;
    this.#dueAt = beatMs * Math.ceil((now + leastMs) / beatMs);
    this.#timer = this.#clock.setTimer(this.#dueAt - now, () => this.#fire());
  }

  #fire(): void {
    const restedMs = this.#dueAt - this.#lastAt;
    this.#lastAt = this.#clock.monotonic();
    this.#init.act(restedMs);
    if (this.#timer) this.#wait(this.#init.restMs());
  }
}
