import type { Clock } from '../../common/async/clock.ts';
import { isSwarmError } from '../../common/errors.ts';

const MIN_MS = 5_000;
const MAX_MS = 20_000;

/**
 * How long a manager may take to register a node, in milliseconds: twice as long after each time that was too short.
 * Who gives up and asks again adds to what a slow or busy manager has to do: with the same patience each time, a node
 * might never get a session.
 */
export class RegistrationTimeout {
  #ms = MIN_MS;

  /** Rejects as `ask` does, which is to reject with SWM_TIMEOUT after the time that it is given. */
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
