import { unlessAborted } from '../../../common/async/abort.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { runningReleaseOf } from '../../../common/cluster/feature-level.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import type { ConsensusApi } from '../../consensus/types.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { requiredLevel } from '../../model/nodes/cluster-level.ts';
import { mayLead } from '../../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

export interface RoleManagerComponents extends ControllerComponents {
  readonly consensus: Pick<ConsensusApi, 'members' | 'removeMember' | 'onMembers'>;
}

/** One step towards the roles that users asked for. */
export type RoleChange =
  | { readonly type: 'promote'; readonly nodeId: string }
  | { readonly type: 'demote'; readonly nodeId: string }
  /** A Raft member that was demoted, downgraded below the required feature level, or removed. */
  | { readonly type: 'evict'; readonly nodeId: string; readonly raftId: number };

interface Member {
  readonly nodeId: string;
  readonly raftId: number;
}

/**
 * The steps that are possible now. A promotion changes the role at once: the node then gets its
 * certificate and joins Raft by itself. A demotion removes the member from Raft first, and changes
 * the role when it is out, so that a manager never votes without the role.
 */
export function nextRoleChanges(
  nodes: Iterable<Node>,
  members: readonly Member[],
  minLevel = 0,
): readonly RoleChange[] {
  const byId = new Map(Array.from(nodes, (node) => [node.id, node]));
  const evictions = members
    .filter(({ nodeId }) => !mayBeMember(byId.get(nodeId), minLevel))
    .map(({ nodeId, raftId }): RoleChange => ({ type: 'evict', nodeId, raftId }));
  const isMember = new Set(members.map(({ nodeId }) => nodeId));
  const changes: RoleChange[] = [];
  for (const { id: nodeId, role, spec } of byId.values()) {
    const desired = spec?.desiredRole ?? role;
    if (desired === role) continue;
    if (desired === NodeRole.MANAGER) changes.push({ type: 'promote', nodeId });
    else if (!isMember.has(nodeId)) changes.push({ type: 'demote', nodeId });
  }
  return [...changes, ...evictions];
}

/** An evicted manager discards its log, with any snapshot that lacks fields, and joins again once upgraded. */
function mayBeMember(node: Node | undefined, minLevel: number): boolean {
  if (node?.spec?.desiredRole !== NodeRole.MANAGER) return false;
  return (runningReleaseOf(node)?.level ?? minLevel) >= minLevel;
}

function involvesManager(change: StoreChange): boolean {
  if (change.kind !== 'node') return false;
  return mayLead(change.object) || (change.type === 'update' && mayLead(change.old));
}

/** Carries out `nextRoleChanges` for each node. */
export class RoleManager implements Controller {
  readonly name = 'roles';
  readonly backoff = { initialMs: 5_000, maxMs: 5_000 };
  readonly #components: RoleManagerComponents;
  /** Raft changes one member at a time. */
  readonly #evictions = new Mutex();

  constructor(components: RoleManagerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return [...keysFor('node', tx.find('node', { mayLead: true })), ...this.#managers(tx)];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    return involvesManager(change)
      ? [{ kind: 'node', id: change.object.id }, ...this.#managers(tx)]
      : [];
  }

  watch(enqueue: Attempt['enqueue']): () => void {
    const { store, consensus } = this.#components;
    return consensus.onMembers(() => enqueue(store.view((tx) => this.#managers(tx))));
  }

  async reconcile({ id }: Key, { signal }: Attempt): Promise<void> {
    const carryOut = async () => {
      // Decided again after any wait, during which a user may have changed the role.
      for (const change of this.#next(id)) {
        signal.throwIfAborted();
        await this.#step(change, signal);
        this.#components.logger.info(change, `roles: ${change.type}`);
      }
    };
    const isEviction = this.#next(id).some(({ type }) => type === 'evict');
    await (isEviction ? this.#evictions.run(carryOut) : carryOut());
  }

  #managers(tx: ReadTx): Key[] {
    const members = this.#components.consensus.members().map(({ nodeId }) => nodeId);
    return keysFor('node', [...members, ...tx.find('node', { role: NodeRole.MANAGER })]);
  }

  #next(id: string): readonly RoleChange[] {
    const { store, consensus } = this.#components;
    const node = store.view((tx) => tx.get('node', id));
    const members = consensus.members().filter(({ nodeId }) => nodeId === id);
    return nextRoleChanges(node ? [node] : [], members, store.view(requiredLevel));
  }

  /** Ends early when leadership ends: the next leader carries on. */
  #step(change: RoleChange, signal: AbortSignal): Promise<void> {
    switch (change.type) {
      case 'promote':
        return this.#setRole(change.nodeId, NodeRole.MANAGER);
      case 'demote':
        return this.#setRole(change.nodeId, NodeRole.WORKER);
      case 'evict': {
        const removal = this.#components.consensus.removeMember(change.raftId);
        return unlessAborted(removal, signal);
      }
    }
  }

  async #setRole(nodeId: string, role: NodeRole): Promise<void> {
    await this.#components.store.update((tx) => {
      const node = tx.get('node', nodeId);
      // The user may have changed his mind since.
      if (node && node.spec?.desiredRole === role) tx.update('node', { ...node, role });
    });
  }
}
