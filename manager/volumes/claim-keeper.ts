import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { isStale } from '../../common/volume-stamp.ts';
import type { VolumeClaim } from '../../proto/gen/swarm/objects.ts';
import { clusterLevel, mayLead } from '../model/cluster-level.ts';
import { isDown } from '../model/nodes.ts';
import { occupies } from '../model/tasks.ts';
import { adoptVolumes } from '../model/volumes/claim-lifecycle.ts';
import { claimId } from '../model/volumes/claims.ts';
import { dataMounts } from '../model/volumes/local-volumes.ts';
import { isActive } from '../model/volumes/moves.ts';
import { reconcileData, relatedIds } from '../model/volumes/reconcile-copy.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { ReadTx, Store, StoreChange } from '../store/types.ts';

const RETRY_MS = 1_000;

export interface ClaimKeeperComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The leader's loop that reconciles volume records when their nodes or moves change, and claims the
 * data of running tasks after an upgrade.
 */
export class ClaimKeeper implements Startable {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #loop: StoreLoop;
  readonly #dueClaims = new Set<string>();
  readonly #dueNodes = new Set<string>();
  /** The feature level at the last pass over everything. */
  #level: number | undefined;
  #mustCheckLevel = true;

  constructor({ store, clock, logger }: ClaimKeeperComponents) {
    this.#store = store;
    this.#clock = clock;
    this.#loop = new StoreLoop(
      { clock, store },
      {
        act: () => this.#act(),
        concerns: ({ changes }) => {
          for (const change of changes) this.#note(change);
          return this.#mustCheckLevel || this.#dueClaims.size + this.#dueNodes.size > 0;
        },
        retryMs: RETRY_MS,
        onFailure: (error) => {
          this.#level = undefined;
          this.#mustCheckLevel = true;
          logger.warn({ err: errorMessage(error) }, 'failed to update volume records, retrying');
        },
      },
    );
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #note(change: StoreChange): void {
    if (change.kind === 'claim' && change.type === 'update') this.#dueClaims.add(change.object.id);
    if (change.kind === 'move' && !isActive(change.object)) {
      const { volumes, fromNodeId } = change.object;
      for (const volume of volumes) this.#dueClaims.add(claimId(fromNodeId, volume));
    }
    if (change.kind !== 'node') return;
    const node = change.object;
    const old = change.type === 'update' ? change.old : undefined;
    this.#mustCheckLevel ||= mayLead(node) || (old !== undefined && mayLead(old));
    const isSame =
      old && isDown(old) === isDown(node) && old.volumesUnreported === node.volumesUnreported;
    if (!isSame) this.#dueNodes.add(node.id);
  }

  async #act(): Promise<void> {
    const store = this.#store;
    if (this.#mustCheckLevel) store.view((tx) => this.#checkLevel(tx));
    const nodeIds = take(this.#dueNodes);
    await store.batch(this.#tasksOn(nodeIds), (tx, id) => {
      const task = tx.get('task', id);
      if (task) adoptVolumes(tx, task);
    });
    await store.batch(this.#claimsOn(nodeIds, take(this.#dueClaims)), (tx, id) => {
      reconcileData(tx, id, this.#clock.now());
      const claim = tx.get('claim', id);
      if (claim && isObsolete(tx, claim)) tx.remove('claim', id);
    });
  }

  #checkLevel(tx: ReadTx): void {
    this.#mustCheckLevel = false;
    const level = clusterLevel(tx);
    if (level === this.#level) return;
    this.#level = level;
    for (const { id } of tx.all('node')) this.#dueNodes.add(id);
    for (const { nodeId } of tx.all('claim')) this.#dueNodes.add(nodeId);
  }

  *#tasksOn(nodeIds: readonly string[]): Iterable<string> {
    for (const nodeId of nodeIds) {
      for (const task of this.#store.view((tx) => tx.find('task', { nodeId }))) {
        if (occupies(task) && dataMounts(task.spec).length > 0) yield task.id;
      }
    }
  }

  /** With `ids` and their related records, and the sources of moves to these nodes. */
  *#claimsOn(nodeIds: readonly string[], ids: readonly string[]): Iterable<string> {
    const tx = this.#store.view((committed) => committed);
    yield* new Set(ids.flatMap((id) => [id, ...relatedIds(tx, id)]));
    for (const nodeId of nodeIds) {
      for (const { id } of tx.find('claim', { nodeId })) yield id;
      for (const { volumes, fromNodeId } of tx.find('move', { nodeId })) {
        for (const volume of volumes) yield claimId(fromNodeId, volume);
      }
    }
  }
}

function take(set: Set<string>): string[] {
  const all = [...set];
  set.clear();
  return all;
}

/**
 * An owned record outlives its node: only a user may give the data up. That of a copy that was given
 * up does too, or the copy would rival its successor if the machine joined again.
 */
function isObsolete(tx: ReadTx, { owners, nodeId, stamp }: VolumeClaim): boolean {
  if (owners.length > 0 || tx.get('node', nodeId)) return false;
  return (
    !stamp || stamp.isRemote || isStale(stamp) || !stamp.users.some(({ isPinned }) => isPinned)
  );
}
