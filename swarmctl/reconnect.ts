import { setTimeout as delay } from 'node:timers/promises';
import { ApiError } from './client.ts';
import { FAILOVER_TIMEOUT_MS } from './poll.ts';

const RETRY_MS = 250;

/** Retries a long request through a change of leader or a daemon restart. */
export class Reconnect {
  #failingSince: number | undefined;

  /** The daemon answered, so the next failure starts a new timeout. */
  reset(): void {
    this.#failingSince = undefined;
  }

  /** Resolves when it is time to try again. Throws `error` if it is permanent or has lasted too long. */
  async after(error: unknown): Promise<void> {
    this.#failingSince ??= performance.now();
    const isPermanent = error instanceof ApiError && (error.status < 500 || error.status === 501);
    if (isPermanent || performance.now() - this.#failingSince > FAILOVER_TIMEOUT_MS) throw error;
    await delay(RETRY_MS);
  }
}
