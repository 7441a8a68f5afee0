import type { Clock } from '../../../common/async/clock.ts';
import { deadline } from '../../../common/async/deadline.ts';
import { SwarmError } from '../../../common/base/errors.ts';

/** Shorter than a peer's timeout for establishing its stream. */
const READ_MS = 1_000;

/**
 * Resolves with true when a linearizable `read` confirms that the local membership is current, and
 * with false when the wait for a leader has timed out. Rejects with SWM_UNAVAILABLE when it cannot
 * tell yet.
 */
export async function areMembersCurrent(
  clock: Clock,
  world: {
    readonly read: (signal: AbortSignal) => Promise<unknown>;
    readonly isLeaderless: () => boolean;
  },
): Promise<boolean> {
  const limit = deadline(clock, READ_MS);
  try {
    await world.read(limit.signal);
    return true;
  } catch (error) {
    if (world.isLeaderless()) return false;
    const message = 'This manager does not know the current Raft membership yet.';
    throw new SwarmError('SWM_UNAVAILABLE', message, { cause: error });
  } finally {
    limit.cancel();
  }
}
