import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { Random } from '../../../common/base/random.ts';
import { RECONNECT_MIN_MS } from '../constants.ts';

const RETRY: BackoffPolicy = { initialMs: RECONNECT_MIN_MS, maxMs: 10_000, jitter: [0.5, 1.5] };

/** Runs an operation on demand, with a minimum interval that backs off while it fails. */
export class RetrySchedule<T> {
  readonly #components: { readonly clock: Clock; readonly random: Random };
  readonly #attempt: () => Promise<T>;
  #nextAt: number;
  #failures = 0;
  #running: Promise<T> | undefined;

  constructor(
    components: { readonly clock: Clock; readonly random: Random },
    init: { readonly afterMs: number; readonly attempt: () => Promise<T> },
  ) {
    this.#components = components;
    this.#attempt = init.attempt;
    this.#nextAt = components.clock.monotonic() + init.afterMs;
  }

  get isDue(): boolean {
    return !this.#running && this.#components.clock.monotonic() >= this.#nextAt;
  }

  /** The result of the running attempt, or of a new one. */
  now(): Promise<T> {
    this.#running ??= this.#try().finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #try(): Promise<T> {
    const { clock, random } = this.#components;
    try {
      const result = await this.#attempt();
      this.#failures = 0;
      this.#nextAt = clock.monotonic() + RECONNECT_MIN_MS;
      return result;
    } catch (error) {
      this.#nextAt = clock.monotonic() + backoffMs(RETRY, ++this.#failures, random);
      throw error;
    }
  }
}
