import { setTimeout as delay } from 'node:timers/promises';
import { ApiError } from './client.ts';

const RETRY_MS = 250;
/** Longer than an election, during which managers answer with server errors. */
export const FAILOVER_TIMEOUT_MS = 60_000;

interface PollPolicy {
  isTransient(error: unknown): boolean;
  pauseMs(readMs: number): number;
}

const THROUGH_FAILOVER: PollPolicy = {
  isTransient: (error) => error instanceof ApiError && error.status >= 500,
  // A slow answer means a large cluster: leave the manager time for other work.
  pauseMs: (readMs) => Math.max(300, 2 * readMs),
};

/** Also retries connection errors, to outlast a daemon restart. */
export const THROUGH_RESTART: PollPolicy = {
  isTransient: (error) =>
    !(error instanceof ApiError) || (error.status >= 500 && error.status !== 501),
  pauseMs: () => RETRY_MS,
};

/** Yields the result of `read` again and again, through a change of leader. */
export async function* poll<T>(
  read: () => Promise<T>,
  policy = THROUGH_FAILOVER,
): AsyncGenerator<T, never> {
  for (const reconnect = new Reconnect(policy); ; ) {
    try {
      const began = performance.now();
      const result = await read();
      const pauseMs = policy.pauseMs(performance.now() - began);
      reconnect.reset();
      yield result;
      await delay(pauseMs);
    } catch (error) {
      await reconnect.after(error);
    }
  }
}

/** Retries a long request through a change of leader or a daemon restart. */
export class Reconnect {
  readonly #policy: PollPolicy;
  #failingSince: number | undefined;

  constructor(policy = THROUGH_RESTART) {
    this.#policy = policy;
  }

  /** The daemon answered, so the next failure starts a new timeout. */
  reset(): void {
    this.#failingSince = undefined;
  }

  /** Resolves when it is time to try again. Throws `error` if it is permanent or has lasted too long. */
  async after(error: unknown): Promise<void> {
    this.#failingSince ??= performance.now();
    const isOverdue = performance.now() - this.#failingSince > FAILOVER_TIMEOUT_MS;
    if (isOverdue || !this.#policy.isTransient(error)) throw error;
    await delay(RETRY_MS);
  }
}
