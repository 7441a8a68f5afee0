import { hostOf } from '../../../common/net/ip-port.ts';
import type { SessionRequest } from '../../../proto/gen/swarm/dispatcher.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { Session } from './session.ts';

/** The first may have been in flight before the node moved; the second was sent after the claim. */
const PROVING_HEARTBEATS = 2;
/** Heartbeat periods of silence after which the registered address is given up. */
const SILENT_PERIODS = 1.5;
/** The same after an election: an agent needs two periods to notice that its manager is gone. */
const SILENT_PERIODS_AFTER_ELECTION = 3;
const CLAIMS_MAX = 64;

export interface AddressClaim {
  readonly node: Node;
  readonly request: SessionRequest;
  /** The node's present session, which records the claim. */
  readonly session: Session | undefined;
  readonly leaderId: string;
  /** Times of the monotonic clock. */
  readonly leaderSince: number;
  readonly now: number;
  readonly periodMs: number;
}

/** A node that registers with another address has moved, unless the old one still sends heartbeats. */
export function judgeClaim(claim: AddressClaim): 'admit' | 'wait' | 'clone' {
  const { node, request, session, now, periodMs } = claim;
  const claimed = hostOf(request.description?.gossipAddr ?? '');
  const registered = hostOf(node.description?.gossipAddr ?? '');
  if (!claimed || !registered || claimed === registered) return 'admit';
  if (node.status?.state === NodeState.DOWN) return 'admit';
  if (!session) {
    // A refused clone has never had a session.
    if (request.sessionId !== '' || node.id === claim.leaderId) return 'admit';
    return now - claim.leaderSince > SILENT_PERIODS_AFTER_ELECTION * periodMs ? 'admit' : 'wait';
  }
  if (request.sessionId === session.id) return 'admit';
  const first = session.claims.get(claimed) ?? session.heartbeats;
  if (session.claims.size < CLAIMS_MAX) session.claims.set(claimed, first);
  if (session.heartbeats - first >= PROVING_HEARTBEATS) return 'clone';
  return now - session.heardAt > SILENT_PERIODS * periodMs ? 'admit' : 'wait';
}
