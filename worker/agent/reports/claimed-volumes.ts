import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import type { ManagerConnection } from '../session/connection.ts';

const TIMEOUT_MS = 5_000;

/** See `AgentApi.claimedVolumes`. */
export async function claimedVolumes(
  clock: Clock,
  connection: ManagerConnection | undefined,
): Promise<string[]> {
  const late = () => new SwarmError('SWM_UNAVAILABLE', 'no manager is reachable');
  if (!connection) throw late();
  try {
    const ask = (signal: AbortSignal) => connection.claimedVolumes(signal);
    return [...(await within(clock, { ms: TIMEOUT_MS, late }, ask)).names];
  } catch (error) {
    // An older leader has no claims.
    if (isSwarmError(error, 'SWM_NOT_IMPLEMENTED')) return [];
    throw error;
  }
}
