import { setTimeout as delay } from 'node:timers/promises';
import { ApiError } from '../../client.ts';
import type { Context } from '../../context.ts';

const POLL_MS = 200;
/** Moves and promotions survive an election, so their clients wait for one too. */
const NO_LEADER_TIMEOUT_MS = 60_000;

/** The next state of an operation that the leader runs. */
export async function poll<T>(context: Context, operation: string, path: string): Promise<T> {
  const began = performance.now();
  for (;;) {
    await delay(POLL_MS);
    try {
      return await context.api.get<T>(path);
    } catch (error) {
      const isElection = error instanceof ApiError && error.status === 503;
      if (isElection && performance.now() - began < NO_LEADER_TIMEOUT_MS) continue;
      context.err.write(
        `The ${operation} continues. Repeat the command on any manager to follow it.\n`,
      );
      throw error;
    }
  }
}
