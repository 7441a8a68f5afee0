import { errorMessage, isSwarmError, SwarmError } from '../../common/base/errors.ts';
import type { MemberStatus } from './types.ts';

/** Docker Swarm's wording, which clients match. */
export const NO_LEADER_MESSAGE =
  "The swarm does not have a leader. It's possible that too few managers are online. " +
  'Make sure more than half of the managers are online.';

/** The hint names the unreachable managers among `members`. */
export function noLeader(members: readonly MemberStatus[] = []): SwarmError {
  const voters = members.filter(({ learner }) => !learner);
  const unreachable = voters.filter(({ reachable, self }) => !reachable && !self);
  if (unreachable.length === 0) return new SwarmError('SWM_NO_LEADER', NO_LEADER_MESSAGE);
  const addresses = unreachable.map(({ addr }) => addr).join(', ');
  const hint =
    `This manager cannot reach ${unreachable.length} of the ${voters.length} managers: ${addresses}. ` +
    'Bring them back online; if they are permanently lost, run "swarmctl swarm recover" on a remaining manager.';
  return new SwarmError('SWM_NO_LEADER', NO_LEADER_MESSAGE, { hint });
}

/** Another manager is the leader, or there is none. */
export function notLeader(leader: MemberStatus | undefined): SwarmError {
  const where = leader ? `The leader is at ${leader.addr}.` : 'There is currently no leader.';
  return new SwarmError('SWM_NOT_LEADER', `This manager is not the leader. ${where}`);
}

/**
 * For proposals with an unknown outcome; `ended` is why Raft stopped on this manager, if it did.
 */
export function leaderLost(ended: SwarmError | undefined): SwarmError {
  const message =
    ended?.message ?? 'This manager lost leadership before the change was known to be committed.';
  const hint = 'The change may or may not have been made: check before retrying.';
  return new SwarmError('SWM_LEADER_LOST', message, { hint });
}

/** `dir` is the directory of the Raft log. */
export function raftFailed(error: unknown, { dir }: { readonly dir: string }): SwarmError {
  const message = `Raft has stopped on this manager: ${errorMessage(error)}`;
  const hint =
    (isSwarmError(error, 'SWM_FAILED_PRECONDITION') && error.hint) ||
    `Check the disk that holds ${dir}: the manager resumes once it has space and accepts writes.`;
  return new SwarmError('SWM_UNAVAILABLE', message, { hint, cause: error });
}
