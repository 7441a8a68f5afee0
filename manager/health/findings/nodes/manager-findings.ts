import type { Finding } from '../../../../common/api/health/findings.ts';
import { plural } from '../../../../common/base/text.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState, Reachability } from '../../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import type { Context } from '../context.ts';
import { listOf, nodeRef, SWARM, timestamp } from '../describe.ts';
import { diskFindings, fullDiskAdvice } from './disk-findings.ts';

const STALE = "all other findings come from this manager's copy of the store, which may be stale";

/** Why the swarm, as this manager sees it, does not commit every write. It affects every object. */
export function quorumFinding(context: Pick<Context, 'tx' | 'raft'>): Finding | undefined {
  const storage = storageFinding(context);
  // A manager whose Raft has stopped knows nothing about the others.
  if (context.raft.hasLeader || context.raft.storageFault?.stage === 'stopped') return storage;
  return noLeaderFinding(context);
}

export function storageFinding({ tx, raft }: Pick<Context, 'tx' | 'raft'>): Finding | undefined {
  const { members, storageFault } = raft;
  if (!storageFault) return undefined;
  const { stage, cause, hint = '', since } = storageFault;
  const name = nodeName(tx, members.find(({ self }) => self)?.nodeId ?? '');
  const base = { object: SWARM, since: timestamp(since) };
  const unwritable = { ...base, kind: 'store-unwritable', severity: 'error' } as const;
  if (stage === 'stopped') {
    const effect =
      members.length > 1
        ? 'the other managers go on if they have a quorum'
        : 'tasks keep running, but nothing is changed or rescheduled';
    const summary = `Raft has stopped on ${name}: ${cause}`;
    return { ...unwritable, summary, details: [effect, STALE], advice: hint };
  }
  // A follower's full disk stops no write. With a full leader too, both use their reserves alike.
  const leader = members.find((member) => member.leader);
  if (!leader || !(leader.self || tx.get('node', leader.nodeId)?.diskFault)) return undefined;
  const full = `the disk of the leader, ${nodeName(tx, leader.nodeId)}, is full`;
  const advice = fullDiskAdvice(nodeName(tx, leader.nodeId));
  if (stage === 'refusing') {
    const summary = `${full}: only removals are accepted`;
    const refused = { ...base, kind: 'writes-refused', severity: 'warning' } as const;
    return { ...refused, summary, details: [cause], advice };
  }
  return {
    ...unwritable,
    summary: `${full}: only removals are accepted, and nothing is restarted or rescheduled`,
    details: [cause, STALE],
    advice,
  };
}

function noLeaderFinding({ tx, raft }: Pick<Context, 'tx' | 'raft'>): Finding {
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
      ...missing.flatMap(({ nodeId }) => {
        const node = tx.get('node', nodeId);
        const [disk] = node ? diskFindings(node) : [];
        const cause = node?.raftFailure ?? disk?.summary;
        return cause ? [`last report of ${nodeName(tx, nodeId)}: ${cause}`] : [];
      }),
      STALE,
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
  const failure = node.status?.state === NodeState.READY ? node.raftFailure : undefined;
  const remedy = failure
    ? 'It rejoins by itself once the cause is gone; "swarmctl info" there has the remedy.'
    : 'Start or unlock its daemon.';
  return {
    kind: 'manager-unreachable',
    severity: 'error',
    object,
    summary: failure ?? `the leader cannot reach this manager at ${node.managerStatus?.addr}`,
    details: [`${reachable} of ${voters.length} managers are reachable: ${margin}`],
    advice: `${remedy} To replace it, run "swarmctl node demote ${object.name}" and promote another node.`,
  };
}

function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
