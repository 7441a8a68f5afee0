import { errorMessage, isSwarmError, SwarmError } from '../../common/errors.ts';
import type { MemberStatus } from './types.ts';

/** Clients of Docker Swarm search for these sentences. */
export const NO_LEADER_MESSAGE =
  "The swarm does not have a leader. It's possible that too few managers are online. " +
  'Make sure more than half of the managers are online.';

/** `members`: the Raft members as this manager sees them, of whom the hint names who is missing. */
export function noLeader(members: readonly MemberStatus[] = []): SwarmError {
  const voters = members.filter(({ learner }) => !learner);
  const away = voters.filter(({ reachable, self }) => !reachable && !self);
  if (away.length === 0) return new SwarmError('SWM_NO_LEADER', NO_LEADER_MESSAGE);
  const addresses = away.map(({ addr }) => addr).join(', ');
  const hint =
    `This manager cannot reach ${away.length} of the ${voters.length} managers: ${addresses}. ` +
    'Bring them back; if they are gone for good, run "swarmctl swarm recover" on one that is left.';
  return new SwarmError('SWM_NO_LEADER', NO_LEADER_MESSAGE, { hint });
}

/** Another one leads, or nobody. */
export function notLeader(leader: MemberStatus | undefined): SwarmError {
  const where = leader ? `The leader is at ${leader.addr}.` : 'There is no leader now.';
  return new SwarmError('SWM_NOT_LEADER', `This manager is not the leader. ${where}`);
}

/** For changes that were proposed and never heard of; `ended` is why this manager takes no part any more, if so. */
export function leaderLost(ended: SwarmError | undefined): SwarmError {
  const message =
    ended?.message ?? 'This manager lost leadership before the change was known to be committed.';
  const hint = 'The change may or may not have been made: look before you try again.';
  return new SwarmError('SWM_LEADER_LOST', message, { hint });
}

/** `dir` is where the log lies. */
export function raftFailed(error: unknown, { dir }: { readonly dir: string }): SwarmError {
  const message = `This manager takes no part in Raft any more: ${errorMessage(error)}`;
  const hint =
    (isSwarmError(error, 'SWM_FAILED_PRECONDITION') && error.hint) ||
    `Look at the disk that holds ${dir}: once there is room, it goes on.`;
  return new SwarmError('SWM_UNAVAILABLE', message, { hint, cause: error });
}
