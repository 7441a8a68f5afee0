import { groupBy } from '../../../common/base/group-by.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import {
  hasEnded,
  isRunnable,
  mayBeRunning,
  serviceIdsOf,
  stateOf,
} from '../../model/tasks/tasks.ts';
import type { ReadTx, Store, StoreChange } from '../../store/types.ts';
import { reapSlot } from './reap.ts';

/** Deletes tasks that nobody needs any more: see `reapSlot`. Tasks of one service go together. */
export class TaskReaper implements Controller {
  readonly name = 'task-reaper';
  readonly debounceMs = 250;
  readonly #store: Store;
  #isStoreFull = false;

  constructor({ store }: ControllerComponents) {
    this.#store = store;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('service', serviceIdsOf(tx.all('task')));
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const { kind, type, object } = change;
    const wasFull = this.#isStoreFull;
    this.#isStoreFull = isFull(tx);
    if (this.#isStoreFull && !wasFull) return [CLUSTER];
    if (kind === 'cluster' || (kind === 'node' && type === 'remove')) return [CLUSTER];
    if (kind === 'service' && (type === 'remove' || endsUpdate(change)))
      return [{ kind, id: object.id }];
    if (kind !== 'task' || type === 'remove') return [];
    return !isRunnable(object) || hasEnded(object)
      ? [{ kind: 'service', id: object.serviceId }]
      : [];
  }

  async reconcile(key: Key, { slices, enqueue }: Attempt): Promise<void> {
    if (key === CLUSTER) return enqueue(this.#store.view((tx) => this.initialKeys(tx)));
    const doomed: Task[] = [];
    for (const tasks of reapService(this.#store, key.id)) {
      for (const task of tasks) doomed.push(task);
      if (slices.isUsedUp) await slices.next();
    }
    await this.#store.batch(doomed, (tx, { id, desiredState }) => {
      const task = tx.get('task', id);
      // Desired states never go back, so what was decided still holds unless the task changed hands.
      if (task && task.desiredState >= desiredState) tx.remove('task', id);
    });
  }
}

function endsUpdate(change: StoreChange): boolean {
  if (change.kind !== 'service' || change.type !== 'update') return false;
  return isUpdating(change.old) && !isUpdating(change.object);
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
    const removed = task.desiredState === TaskState.REMOVE && !mayBeRunning(task);
    return removed || stateOf(task) === TaskState.ORPHANED;
  });
}
