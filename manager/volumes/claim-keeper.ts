import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { adoptVolumes, CLAIMS_FEATURE_LEVEL, isLive } from '../store/claim-lifecycle.ts';
import { mayLead, supportsLevel } from '../store/cluster-level.ts';
import { hasNamedVolumes } from '../store/local-volumes.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { ReadTx, Store, StoreChange } from '../store/types.ts';

const RETRY_MS = 1_000;

export interface ClaimKeeperComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The leader's loop that claims the volumes of running tasks once the last manager is upgraded, and
 * deletes the records of unowned copies on removed nodes.
 */
export class ClaimKeeper implements Startable {
  readonly #store: Store;
  readonly #loop: StoreLoop;
  #hasAdopted = false;
  #mustPrune = true;

  constructor({ store, clock, logger }: ClaimKeeperComponents) {
    this.#store = store;
    this.#loop = new StoreLoop(
      { clock, store },
      {
        act: () => this.#act(),
        concerns: ({ changes }) => changes.filter((change) => this.#note(change)).length > 0,
        retryMs: RETRY_MS,
        onFailure: (error) => {
          this.#mustPrune = true;
          logger.warn({ err: errorMessage(error) }, 'failed to update volume claims, retrying');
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

  #note(change: StoreChange): boolean {
    const isObsolete =
      change.kind === 'claim' &&
      this.#store.view((tx) => change.type === 'update' && isPrunable(tx, change.object.id));
    if (isObsolete || (change.kind === 'node' && change.type === 'remove')) {
      this.#mustPrune = true;
      return true;
    }
    // Only managers decide the feature level.
    if (change.kind !== 'node') return false;
    return mayLead(change.object) || (change.type === 'update' && mayLead(change.old));
  }

  async #act(): Promise<void> {
    const isSupported = this.#store.view((tx) => supportsLevel(tx, CLAIMS_FEATURE_LEVEL));
    if (isSupported && !this.#hasAdopted) await this.#adopt();
    this.#hasAdopted = isSupported;
    if (this.#mustPrune) await this.#prune();
  }

  async #adopt(): Promise<void> {
    const tasks = this.#store
      .view((tx) => [...tx.all('task')])
      .filter((task) => isLive(task) && hasNamedVolumes(task.spec));
    await this.#store.batch(tasks, (tx, { id }) => {
      const task = tx.get('task', id);
      if (task) adoptVolumes(tx, task);
    });
  }

  async #prune(): Promise<void> {
    this.#mustPrune = false;
    const claims = this.#store.view((tx) =>
      [...tx.all('claim')].filter(({ id }) => isPrunable(tx, id)),
    );
    await this.#store.batch(claims, (tx, { id }) => {
      if (isPrunable(tx, id)) tx.remove('claim', id);
    });
  }
}

/** An owned claim outlives its node: only a user may give the data up. */
function isPrunable(tx: ReadTx, id: string): boolean {
  const claim = tx.get('claim', id);
  return claim?.owners.length === 0 && !tx.get('node', claim.nodeId);
}
