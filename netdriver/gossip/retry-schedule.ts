import type { Clock } from '../../common/async/clock.ts';
import type { Random } from '../../common/random.ts';
import { RECONNECT_MAX_MS, RECONNECT_MIN_MS } from './constants.ts';

/** Runs an operation on demand, with a minimum interval that backs off while it fails. */
export class RetrySchedule<T> {
  readonly #components: { readonly clock: Clock; readonly random: Random };
  readonly #attempt: () => Promise<T>;
  #nextAt: number;
  #backoffMs = RECONNECT_MIN_MS;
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
      this.#backoffMs = RECONNECT_MIN_MS;
      this.#nextAt = clock.monotonic() + RECONNECT_MIN_MS;
      return result;
    } catch (error) {
      this.#nextAt = clock.monotonic() + this.#backoffMs * (0.5 + random.float());
      this.#backoffMs = Math.min(RECONNECT_MAX_MS, 2 * this.#backoffMs);
      throw error;
    }
  }
}
