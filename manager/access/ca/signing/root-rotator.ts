import type { Random } from '../../../../common/base/random.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../../controller/controller.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { signingRootOf } from '../pki/cluster-root.ts';
import {
  finishedRotation,
  markedForRotation,
  nextRotationStep,
  type RotationStep,
  staleUnder,
} from './root-rotation.ts';

/** So many nodes are told per period that they must renew: each asks the leader for a signature. */
const BATCH = 30;
const PERIOD_MS = 3_000;
/** How long the answer of a node that was told may take to be seen. */
const RECENTLY_MARKED_MS = 10_000;

export interface RootRotatorComponents extends ControllerComponents {
  readonly random: Random;
  readonly clusterId: string;
}

/**
 * Brings every node to the root that signs now, while this manager leads, and then ends the
 * rotation. It looks again whenever nodes or the cluster change, and every 3 s while it waits.
 */
export class RootRotator implements Controller {
  readonly name = 'root-rotation';
  readonly #components: RootRotatorComponents;
  /** When a node was told, in milliseconds of the monotonic clock. */
  readonly #told = new Map<string, number>();
  #toldFor = '';
  #nextBatchAt = 0;
  #isWaiting = false;

  constructor(components: RootRotatorComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  /** Each pass reads all nodes, so without a node to wait for only a stale one starts it. */
  keysOf({ kind, object }: StoreChange, tx: ReadTx): Key[] {
    if (kind !== 'node') return kind === 'cluster' ? [CLUSTER] : [];
    const rootCa = tx.get('cluster', this.#components.clusterId)?.rootCa;
    return this.#isWaiting || (rootCa && staleUnder(rootCa)(object)) ? [CLUSTER] : [];
  }

  async reconcile(_: Key, { wakeIn }: Attempt): Promise<void> {
    const step = this.#components.store.view((tx) => this.#look(tx));
    this.#isWaiting = (step?.waiting.length ?? 0) > 0;
    if (!step) return;
    if (step.finished) await this.#finish();
    else if (step.tell.length > 0) await this.#tell(step);
    if (step.waiting.length > 0) wakeIn(PERIOD_MS);
  }

  #look(tx: ReadTx): RotationStep | undefined {
    const rootCa = tx.get('cluster', this.#components.clusterId)?.rootCa;
    const now = this.#components.clock.monotonic();
    this.#forgetOtherRoots(signingRootOf(rootCa).certificatePem);
    return (
      rootCa &&
      nextRotationStep(rootCa, tx.all('node'), {
        limit: now < this.#nextBatchAt ? 0 : BATCH,
        wasMarkedRecently: (nodeId) =>
          now - (this.#told.get(nodeId) ?? -Infinity) < RECENTLY_MARKED_MS,
      })
    );
  }

  /** Who was told to renew for another root must be told again. */
  #forgetOtherRoots(rootPem: string): void {
    if (rootPem !== this.#toldFor) this.#told.clear();
    this.#toldFor = rootPem;
  }

  async #tell({ tell, waiting }: RotationStep): Promise<void> {
    const { store, clock, logger } = this.#components;
    const now = clock.monotonic();
    this.#nextBatchAt = now + PERIOD_MS;
    await store.batch(tell, (tx, id) => {
      const node = tx.get('node', id);
      if (node) tx.update('node', markedForRotation(node));
    });
    for (const id of tell) this.#told.set(id, now);
    const counts = { told: tell.length, waiting: waiting.length };
    logger.info(counts, 'asked nodes to renew their certificates');
  }

  async #finish(): Promise<void> {
    const { store, random, logger } = this.#components;
    const hash = await store.update((tx) => {
      const cluster = tx.get('cluster', this.#components.clusterId);
      // Somebody may have joined, or begun another rotation, since.
      if (!cluster?.rootCa || !this.#look(tx)?.finished) return undefined;
      const rootCa = finishedRotation(cluster.rootCa, random);
      tx.update('cluster', { ...cluster, rootCa });
      return rootCa.caCertHash;
    });
    if (hash === undefined) return;
    this.#told.clear();
    logger.info(
      { root: hash },
      'root CA rotation completed: every node has a certificate from the new root',
    );
  }
}
