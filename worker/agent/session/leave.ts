import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { Peer } from '../../../proto/gen/swarm/types.ts';
import type { Dial, ManagerConnection } from './connection.ts';

const LEAVE_TIMEOUT_MS = 5_000;

export interface LeaveComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly dial: Dial;
  /** The session's connection, if there is one. */
  readonly connection: ManagerConnection | undefined;
  readonly peers: readonly Peer[];
}

/** Tells the managers that this node leaves. A failure is only logged: they notice by the heartbeats. */
export async function announceLeave(components: LeaveComponents, sessionId: string): Promise<void> {
  const { clock, logger } = components;
  const late = () => new Error('no response');
  await within(clock, { ms: LEAVE_TIMEOUT_MS, late }, (signal) =>
    tellAnyManager(components, sessionId, signal),
  ).catch((error: unknown) => {
    const err = errorMessage(error);
    logger.warn({ err }, 'failed to notify the managers that this node is leaving');
  });
}

/** A manager that leaves has been removed from Raft and lost its session, so it tells another one. */
async function tellAnyManager(
  { connection, dial, peers }: LeaveComponents,
  sessionId: string,
  signal: AbortSignal,
): Promise<void> {
  let failure: unknown = new SwarmError('SWM_UNAVAILABLE', 'no manager is known');
  if (connection) {
    try {
      return await connection.leave({ sessionId }, signal);
    } catch (error) {
      failure = error;
    }
  }
  for (const { addr } of peers) {
    const other = dial(addr);
    try {
      return await other.leave({ sessionId }, signal);
    } catch (error) {
      failure = error;
    } finally {
      other.close();
    }
  }
  throw failure;
}
