import { setTimeout as delay } from 'node:timers/promises';
import { ApiError } from './client.ts';

const POLL_MS = 300;
const PAUSE_FACTOR = 2;
/** Longer than an election, during which managers answer with server errors. */
export const FAILOVER_TIMEOUT_MS = 60_000;

/** Yields the result of `read` again and again, through a change of leader. */
export async function* poll<T>(read: () => Promise<T>): AsyncGenerator<T, never> {
  let answeredAt = performance.now();
  for (;;) {
    const began = performance.now();
    try {
      const result = await read();
      answeredAt = performance.now();
      yield result;
    } catch (error) {
      const isTransient = error instanceof ApiError && error.status >= 500;
      if (!isTransient || performance.now() - answeredAt > FAILOVER_TIMEOUT_MS) throw error;
    }
    // A slow answer means a large cluster: leave the manager time for other work.
    await delay(Math.max(POLL_MS, PAUSE_FACTOR * (answeredAt - began)));
  }
}
