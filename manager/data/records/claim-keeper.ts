import { isStale } from '../../../common/data/volume-stamp.ts';
import type { VolumeClaim, VolumeMove } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { clusterLevel } from '../../model/nodes/cluster-level.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { occupies } from '../../model/tasks/tasks.ts';
import { adoptVolumes } from '../../model/volumes/claim-lifecycle.ts';
import { claimId } from '../../model/volumes/claims.ts';
import { dataMounts } from '../../model/volumes/local-volumes.ts';
import { isAwaited, isLostData } from '../../model/volumes/lost-data.ts';
import { isActive } from '../../model/volumes/moves.ts';
import { reconcileData, relatedIds } from '../../model/volumes/reconcile-copy.ts';
import { mayLead } from '../../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

/**
 * Reconciles volume records when their nodes or moves change, and claims the
 * data of running tasks after an upgrade.
 */
export class ClaimKeeper implements Controller {
  readonly name = 'volume-records';
  readonly #components: ControllerComponents;
  /** The feature level at the last pass over everything. */
  #level: number | undefined;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    this.#level = undefined;
    return [CLUSTER];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const withRelated = (id: string) => keysFor('claim', [id, ...relatedIds(tx, id)]);
    if (change.kind === 'claim' && change.type === 'update') return withRelated(change.object.id);
    if (change.kind === 'move' && !isActive(change.object))
      return sourcesOf(change.object).flatMap(withRelated);
    if (change.kind !== 'node') return [];
    const node = change.object;
    const old = change.type === 'update' ? change.old : undefined;
    const keys = mayLead(node) || (old && mayLead(old)) ? [CLUSTER] : [];
    const isSame =
      old && isDown(old) === isDown(node) && old.volumesUnreported === node.volumesUnreported;
    return isSame ? keys : [...keys, { kind: 'node', id: node.id }];
  }

  async reconcile({ kind, id }: Key, attempt: Attempt): Promise<void> {
    const { store } = this.#components;
    if (kind === 'claim') await this.#reconcileClaims([id]);
    else if (kind === 'node') await this.#reconcileNode(id, attempt);
    else attempt.enqueue(store.view((tx) => this.#nodesAfterLevelChange(tx)));
  }

  #nodesAfterLevelChange(tx: ReadTx): Key[] {
    const level = clusterLevel(tx);
    if (level === this.#level) return [];
    this.#level = level;
    const homes = new Set(Array.from(tx.all('claim'), ({ nodeId }) => nodeId));
    return keysFor('node', [...tx.all('node'), ...homes]);
  }

  async #reconcileNode(nodeId: string, { slices }: Attempt): Promise<void> {
    const { store } = this.#components;
    const tasks = store
      .view((tx) => tx.find('task', { nodeId }))
      .filter((task) => occupies(task) && dataMounts(task.spec).length > 0);
    await store.batch(tasks, (tx, { id }) => {
      const task = tx.get('task', id);
      if (task) adoptVolumes(tx, task);
    });
    // Many nodes may have waited for the same commit.
    if (slices.isUsedUp) await slices.next();
    await this.#reconcileClaims(
      store.view((tx) => [
        ...tx.find('claim', { nodeId }).map(({ id }) => id),
        ...tx.find('move', { nodeId }).flatMap(sourcesOf),
      ]),
    );
  }

  #reconcileClaims(ids: readonly string[]): Promise<void> {
    const { store, clock } = this.#components;
    return store.batch(ids, (tx, id) => {
      reconcileData(tx, id, clock.now());
      const claim = tx.get('claim', id);
      if (claim && isObsolete(tx, claim)) tx.remove('claim', id);
    });
  }
}

function sourcesOf({ volumes, fromNodeId }: VolumeMove): string[] {
  return volumes.map((volume) => claimId(fromNodeId, volume));
}

/**
 * An owned record outlives its node: only a user may give the data up. That of a copy that was given
 * up does too, or the copy would rival its successor if the machine joined again.
 */
function isObsolete(tx: ReadTx, claim: VolumeClaim): boolean {
  const { owners, nodeId, stamp } = claim;
  if (owners.length > 0 || tx.get('node', nodeId)) return false;
  if (isLostData(claim)) return !isAwaited(claim);
  return (
    !stamp || stamp.isRemote || isStale(stamp) || !stamp.users.some(({ isPinned }) => isPinned)
  );
}
