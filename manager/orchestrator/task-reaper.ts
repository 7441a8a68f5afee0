import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/errors.ts';
import { groupBy } from '../../common/group-by.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import type { Logger } from '../../common/logger.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { isGlobal } from '../model/modes.ts';
import { hasEnded, isRunnable, stateOf } from '../model/tasks.ts';
import type { Commit, ReadTx, Store } from '../store/types.ts';
import { reapSlot } from './reap.ts';

export interface TaskReaperComponents extends Pacing {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

const BATCH_MS = 250;
const RETRY_MS = 1_000;

/** Deletes tasks that nobody needs any more: see `reapSlot`. Tasks of one service go together. */
export class TaskReaper implements Startable {
  readonly #components: TaskReaperComponents;
  readonly #dirty = new Set<string>();
  #timer: Timer | undefined;
  #unsubscribe: () => void = () => undefined;
  #running: Promise<void> = Promise.resolve();
  #isStoreFull = false;
  #stopped = false;

  constructor(components: TaskReaperComponents) {
    this.#components = components;
  }

  async start(): Promise<void> {
    const { store } = this.#components;
    this.#unsubscribe = store.subscribe((commit) => this.#onCommit(commit));
    this.#noteAll();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unsubscribe();
    this.#timer?.cancel();
    await this.#running;
  }

  #onCommit({ changes, restored }: Commit): void {
    const wasFull = this.#isStoreFull;
    this.#isStoreFull = this.#components.store.view(isFull);
    if (restored || (this.#isStoreFull && !wasFull)) this.#noteAll();
    for (const change of changes) {
      if (change.kind === 'task' && change.type !== 'remove' && !isRunnable(change.object)) {
        this.#note(change.object.serviceId);
      } else if (change.kind === 'task' && change.type === 'update' && hasEnded(change.object)) {
        this.#note(change.object.serviceId);
      } else if (
        change.kind === 'cluster' ||
        (change.kind === 'node' && change.type === 'remove')
      ) {
        this.#noteAll();
      } else if (change.kind === 'service' && change.type === 'remove')
        this.#note(change.object.id);
    }
  }

  #noteAll(): void {
    const ids = this.#components.store.view((tx) =>
      Array.from(tx.all('task'), ({ serviceId }) => serviceId),
    );
    for (const id of ids) this.#note(id);
  }

  #note(serviceId: string): void {
    this.#dirty.add(serviceId);
    this.#later(BATCH_MS);
  }

  #later(ms: number): void {
    if (this.#stopped) return;
    this.#timer ??= this.#components.clock.setTimer(ms, () => {
      this.#timer = undefined;
      this.#running = this.#running.then(() => this.#reap());
    });
  }

  async #reap(): Promise<void> {
    const { store, logger } = this.#components;
    const serviceIds = [...this.#dirty];
    this.#dirty.clear();
    try {
      const doomed = await this.#select(serviceIds);
      await store.batch(doomed, (tx, { id, desiredState }) => {
        const task = tx.get('task', id);
        // Desired states never go back, so what was decided still holds unless the task changed hands.
        if (task && task.desiredState >= desiredState) tx.remove('task', id);
      });
    } catch (error) {
      if (this.#stopped) return;
      logger.warn({ err: errorMessage(error) }, 'failed to reap tasks, retrying');
      for (const id of serviceIds) this.#dirty.add(id);
      this.#later(RETRY_MS);
    }
  }

  async #select(serviceIds: readonly string[]): Promise<Task[]> {
    const slices = new TimeSlices(this.#components, 'task reaper');
    const doomed: Task[] = [];
    for (const id of serviceIds) {
      for (const tasks of reapService(this.#components.store, id)) {
        for (const task of tasks) doomed.push(task);
        if (slices.isUsedUp) await slices.next();
      }
    }
    return doomed;
  }
}

function isFull(tx: ReadTx): boolean {
  return tx.count('task') >= CLUSTER_LIMITS.storedTasks.max;
}

/** The tasks to delete, slot by slot. The caller may let others run between two. */
function* reapService(store: Store, serviceId: string): Iterable<readonly Task[]> {
  if (serviceId === '') {
    yield store.view(reapAttachments);
    return;
  }
  const { service, cluster, all, isStoreFull } = store.view((tx) => ({
    service: tx.get('service', serviceId),
    cluster: [...tx.all('cluster')][0],
    all: tx.find('task', { serviceId }),
    isStoreFull: isFull(tx),
  }));
  const node = (id: string) => store.view((tx) => tx.get('node', id));
  const slots = groupBy(all, (task) =>
    service && !isGlobal(service) ? task.slot : `${task.slot}/${task.nodeId}`,
  );
  yield [];
  for (const tasks of slots.values())
    yield reapSlot({ service, cluster, tasks, node, isStoreFull });
}

/** The attachment of a container whose node is given up serves nobody. */
function reapAttachments(tx: ReadTx): Task[] {
  return tx.find('task', { serviceId: '' }).filter((task) => {
    const removed = task.desiredState === TaskState.REMOVE && !isHeld(task);
    return removed || stateOf(task) === TaskState.ORPHANED;
  });
}

function isHeld(task: Task): boolean {
  return stateOf(task) >= TaskState.ASSIGNED && !hasEnded(task);
}
