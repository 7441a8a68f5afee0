import type { Clock } from '../../common/async/clock.ts';
import { isSwarmError } from '../../common/errors.ts';

const MIN_MS = 5_000;
const MAX_MS = 20_000;

/**
 * The timeout for registering with a manager, in ms. It doubles after each expiry: retries add load
 * to a slow or busy manager, so with a fixed timeout a node might never get a session.
 */
export class RegistrationTimeout {
  #ms = MIN_MS;

  /** Runs `ask`, which must reject with SWM_TIMEOUT after the timeout that it is passed. */
  async wait<T>(clock: Clock, ask: (ms: number) => Promise<T>): Promise<T> {
    const start = clock.monotonic();
    try {
      const answer = await ask(this.#ms);
      if (clock.monotonic() - start < MIN_MS) this.#ms = MIN_MS;
      return answer;
    } catch (error) {
      if (isSwarmError(error, 'SWM_TIMEOUT')) this.#ms = Math.min(this.#ms * 2, MAX_MS);
      throw error;
    }
  }
}
