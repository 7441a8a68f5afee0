import type { Problem } from '../../common/alerts.ts';
import type { MemberStatus } from '../consensus/types.ts';
import { quorumFinding } from '../findings/manager-findings.ts';
import { nodeName } from '../model/node-name.ts';
import type { ReadTx } from '../store/types.ts';

const HOLD_DOWN_MS = 30_000;
/** The first manager may run an older release, or be unable to reach the webhooks. */
const FALLBACK_MS = 5 * 60_000;

/** Its object is the observing manager, which cannot tell a lost quorum from its own isolation. */
export function quorumProblem(tx: ReadTx, members: readonly MemberStatus[]): Problem | undefined {
  const id = members.find(({ self }) => self)?.nodeId;
  const hasLeader = members.some(({ leader }) => leader);
  const finding = quorumFinding({ tx, raft: { members, hasLeader } });
  if (!id || !finding) return undefined;
  const voters = members.filter(({ learner }) => !learner);
  const reached = voters.filter(({ reachable }) => reachable).length;
  return {
    kind: 'quorum-lost',
    object: { type: 'node', id, name: nodeName(tx, id) },
    summary: `this manager has no leader, and reaches ${reached} of ${voters.length} managers, itself included`,
    advice: finding.advice,
  };
}

/** Of the managers that reach each other, the one with the lowest Raft ID notifies first. */
export function quorumHoldDownMs(members: readonly MemberStatus[]): number {
  const own = members.find(({ self }) => self)?.raftId ?? 0;
  const defers = members.some(({ raftId, reachable }) => reachable && raftId < own);
  return defers ? FALLBACK_MS : HOLD_DOWN_MS;
}
