import type { SiteAnswer } from '../../../proto/gen/swarm/stacks.ts';
import type { MemberStatus } from '../../consensus/types.ts';
import type { StorageFault } from '../../model/health/storage-fault.ts';
import type { ReadTx } from '../../store/types.ts';
import type { NodeInfo } from '../../workloads/scheduler/node-info.ts';

/** The Raft members as the answering manager sees them. */
export interface RaftView {
  readonly members: readonly MemberStatus[];
  /** Whether a leader confirmed that this manager's store is current. */
  readonly hasLeader: boolean;
  readonly storageFault?: StorageFault | undefined;
}

/** Everything that findings are computed from. */
export interface Context {
  readonly tx: ReadTx;
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** Each node with its load, by node ID. Without them, findings lack the scheduler's explanations. */
  readonly nodes: ReadonlyMap<string, NodeInfo>;
  readonly raft: RaftView;
  /** What routes answer the leader now, if it was asked. */
  readonly answers?: readonly SiteAnswer[] | undefined;
}
