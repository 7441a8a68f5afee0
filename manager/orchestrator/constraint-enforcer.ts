import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { isRelevantNodeChange } from '../model/relevance.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Commit, ReadTx, Store } from '../store/types.ts';
import { misplacedTasks } from './misplaced.ts';

export interface ConstraintEnforcerComponents extends Pacing {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_MS = 1_000;

/**
 * Takes tasks off nodes that do not suit them any more, because the labels, the role or the size of
 * the node changed after they were placed. Their orchestrator replaces them elsewhere.
 */
export class ConstraintEnforcer implements Startable {
  readonly #components: ConstraintEnforcerComponents;
  readonly #loop: StoreLoop;
  /** IDs of the nodes to check. */
  readonly #dirty = new Set<string>();

  constructor(components: ConstraintEnforcerComponents) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      act: () => this.#enforce(),
      concerns: (commit) => this.#markDirty(commit),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'failed to enforce constraints'),
    });
  }

  start(): Promise<void> {
    this.#components.store.view((tx) => {
      for (const { id } of tx.all('node')) this.#dirty.add(id);
    });
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #markDirty({ changes }: Commit): boolean {
    for (const change of changes) {
      if (change.kind === 'node' && change.type === 'update' && isRelevantNodeChange(change)) {
        this.#dirty.add(change.object.id);
      }
    }
    return this.#dirty.size > 0;
  }

  async #enforce(): Promise<void> {
    const nodeIds = [...this.#dirty];
    this.#dirty.clear();
    try {
      await this.#reject(await this.#find(nodeIds));
    } catch (error) {
      for (const id of nodeIds) this.#dirty.add(id);
      throw error;
    }
  }

  async #reject(misplaced: readonly Task[]): Promise<void> {
    const { store, clock } = this.#components;
    await store.batch(misplaced, (tx, { id }) => {
      const task = tx.get('task', id);
      if (!task?.status || task.status.state >= TaskState.COMPLETE) return;
      const now = new Date(clock.now());
      const status = {
        ...task.status,
        state: TaskState.REJECTED,
        timestamp: now,
        appliedAt: now,
        message: 'task rejected by constraint enforcer',
        err: 'assigned node no longer meets constraints',
      };
      tx.update('task', { ...task, status });
    });
  }

  async #find(nodeIds: readonly string[]): Promise<Task[]> {
    const slices = new TimeSlices(this.#components, 'constraint enforcer');
    const found: Task[] = [];
    for (const id of nodeIds) {
      for (const task of this.#components.store.view((tx) => misplacedOn(tx, id))) found.push(task);
      if (slices.isUsedUp) await slices.next();
    }
    return found;
  }
}

function misplacedOn(tx: ReadTx, nodeId: string): Task[] {
  const node = tx.get('node', nodeId);
  if (!node) return [];
  return misplacedTasks(node, tx.find('task', { nodeId }), (id) => tx.get('service', id));
}
