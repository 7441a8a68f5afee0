import type { Finding } from '../../common/findings.ts';
import { plural } from '../../common/text.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { Reachability } from '../../proto/gen/swarm/types.ts';
import { nodeName } from '../model/node-name.ts';
import type { Context } from './context.ts';
import { listOf, nodeRef, SWARM } from './describe.ts';

export function quorumFinding({ tx, raft }: Pick<Context, 'tx' | 'raft'>): Finding | undefined {
  if (raft.hasLeader) return undefined;
  const voters = raft.members.filter(({ learner }) => !learner);
  const missing = voters.filter(({ reachable, self }) => !reachable && !self);
  const names = listOf(missing, ({ nodeId, addr }) => `${nodeName(tx, nodeId)} (${addr})`);
  return {
    kind: 'quorum-lost',
    severity: 'error',
    object: SWARM,
    summary: 'the swarm has no leader: tasks keep running, but nothing is changed or rescheduled',
    details: [
      `a quorum is ${majority(voters.length)} of ${plural(voters.length, 'manager')}`,
      ...(names ? [`unreachable from this manager: ${names}`] : []),
      "all other findings come from this manager's copy of the store, which may be stale",
    ],
    advice:
      'Start the missing managers, unlock them if autolock is on, and check 2377/tcp between them. If they are lost for good, see "swarmctl swarm recover --help".',
  };
}

/** Reads the leader's opinion from the store; without a leader, `quorumFinding` names the managers. */
export function unreachableManagerFinding({ tx, raft }: Context, node: Node): Finding | undefined {
  const isUnreachable = (manager: Node | undefined) =>
    manager?.managerStatus?.reachability === Reachability.UNREACHABLE;
  if (!raft.hasLeader || !isUnreachable(node)) return undefined;
  const voters = raft.members.filter(({ learner }) => !learner);
  const reachable = voters.filter(({ nodeId }) => !isUnreachable(tx.get('node', nodeId))).length;
  const spare = reachable - majority(voters.length);
  const margin =
    spare > 0
      ? `the quorum survives ${plural(spare, 'more failure')}`
      : 'one more failure loses the quorum';
  const object = nodeRef(node);
  return {
    kind: 'manager-unreachable',
    severity: 'error',
    object,
    summary: `the leader cannot reach this manager at ${node.managerStatus?.addr}`,
    details: [`${reachable} of ${voters.length} managers are reachable: ${margin}`],
    advice: `Start or unlock its daemon. To replace it, run "swarmctl node demote ${object.name}" and promote another node.`,
  };
}

function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
