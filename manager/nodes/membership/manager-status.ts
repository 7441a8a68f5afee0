import { isDeepStrictEqual } from 'node:util';
import { type ManagerStatus, Reachability } from '../../../proto/gen/swarm/types.ts';
import type { ConsensusApi, MemberStatus } from '../../consensus/types.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import type { StoreChange, WriteTx } from '../../store/types.ts';

export interface ManagerStatusWriterComponents extends ControllerComponents {
  readonly consensus: Pick<ConsensusApi, 'members' | 'onMembers'>;
}

/** Keeps `manager_status` of the nodes as the leader sees the Raft members. */
export class ManagerStatusWriter implements Controller {
  readonly name = 'manager-status';
  readonly #components: ManagerStatusWriterComponents;

  constructor(components: ManagerStatusWriterComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  /** After a restore, a member may exist before its node does. */
  keysOf({ kind, type, object }: StoreChange): Key[] {
    if (kind !== 'node' || type !== 'create') return [];
    const isMember = this.#components.consensus
      .members()
      .some(({ nodeId }) => nodeId === object.id);
    return isMember ? [CLUSTER] : [];
  }

  watch(enqueue: Attempt['enqueue']): () => void {
    return this.#components.consensus.onMembers(() => enqueue([CLUSTER]));
  }

  reconcile(): Promise<void> {
    const { store, consensus } = this.#components;
    return store.update((tx) => writeStatuses(tx, consensus.members()));
  }
}

/** Writes the nodes whose status is not that of `members`. */
export function writeStatuses(tx: WriteTx, members: readonly MemberStatus[]): void {
  const byNode = new Map(members.map((member) => [member.nodeId, member]));
  for (const node of [...tx.all('node')]) {
    const managerStatus = statusOf(byNode.get(node.id));
    if (!isDeepStrictEqual(managerStatus, node.managerStatus)) {
      tx.update('node', { ...node, managerStatus });
    }
  }
}

function statusOf(member: MemberStatus | undefined): ManagerStatus | undefined {
  if (!member) return undefined;
  const { raftId, addr, leader, reachable } = member;
  const reachability = reachable ? Reachability.REACHABLE : Reachability.UNREACHABLE;
  return { raftId, addr, leader, reachability };
}
