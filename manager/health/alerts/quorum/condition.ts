import type { Problem } from '../../../../common/api/health/alerts.ts';
import type { MemberStatus } from '../../../consensus/types.ts';
import { KINDS } from '../../../model/health/kinds.ts';
import type { StorageFault } from '../../../model/health/storage-fault.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import type { ReadTx } from '../../../store/types.ts';
import { quorumFinding } from '../../findings/nodes/manager-findings.ts';

/** The first manager may run an older release, or be unable to reach the webhooks. */
const FALLBACK_MS = 5 * 60_000;

/** Its object is the observing manager, which cannot tell a lost quorum from its own isolation. */
export function quorumProblem(
  tx: ReadTx,
  members: readonly MemberStatus[],
  storageFault?: StorageFault,
): Problem | undefined {
  const id = members.find(({ self }) => self)?.nodeId;
  const hasLeader = members.some(({ leader }) => leader);
  const finding = quorumFinding({ tx, raft: { members, hasLeader, storageFault } });
  // While writes are only refused, the leader still stores and sends the alert about its disk.
  if (!id || !finding || finding.kind === 'writes-refused') return undefined;
  const object = { type: 'node', id, name: nodeName(tx, id) } as const;
  const { kind, summary, advice } = finding;
  if (kind === 'store-unwritable') {
    const isOwn =
      storageFault?.stage === 'stopped' || members.some((one) => one.self && one.leader);
    return isOwn ? { kind, object, summary, advice } : undefined;
  }
  const voters = members.filter(({ learner }) => !learner);
  const reached = voters.filter(({ reachable }) => reachable).length;
  return {
    kind: 'quorum-lost',
    object,
    summary: `this manager has no leader, and reaches ${reached} of ${voters.length} managers, itself included`,
    advice,
  };
}

/** Of the managers that reach each other, the one with the lowest Raft ID notifies first. */
export function quorumHoldDownMs({ kind }: Problem, members: readonly MemberStatus[]): number {
  if (kind === 'store-unwritable') return KINDS[kind].alert?.delayMs ?? 0;
  const own = members.find(({ self }) => self)?.raftId ?? 0;
  const defers = members.some(({ raftId, reachable }) => reachable && raftId < own);
  return defers ? FALLBACK_MS : (KINDS['quorum-lost'].alert?.delayMs ?? 0);
}
