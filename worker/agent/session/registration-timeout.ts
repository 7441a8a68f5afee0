import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { isSwarmError } from '../../../common/base/errors.ts';

const TIMEOUT: BackoffPolicy = { initialMs: 5_000, maxMs: 20_000 };

/**
 * The timeout for registering with a manager, in ms. It doubles after each expiry: retries add load
 * to a slow or busy manager, so with a fixed timeout a node might never get a session.
 */
export class RegistrationTimeout {
  #expiries = 0;

  /** Runs `ask`, which must reject with SWM_TIMEOUT after the timeout that it is passed. */
  async wait<T>(clock: Clock, ask: (ms: number) => Promise<T>): Promise<T> {
    const start = clock.monotonic();
    try {
      const answer = await ask(backoffMs(TIMEOUT, this.#expiries + 1));
      if (clock.monotonic() - start < TIMEOUT.initialMs) this.#expiries = 0;
      return answer;
    } catch (error) {
      if (isSwarmError(error, 'SWM_TIMEOUT')) this.#expiries++;
      throw error;
    }
  }
}
