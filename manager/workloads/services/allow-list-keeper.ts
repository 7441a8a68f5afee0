import type { Endpoint, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { hasRestrictedPort, withCurrentAllowLists } from '../../model/networks/allow-lists.ts';
import { hasEnded } from '../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

/** Gives the tasks of a service its current allow lists, which their nodes apply without a restart. */
export class AllowListKeeper implements Controller {
  readonly name = 'allow-lists';
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    const publishing = [...tx.all('service')].filter(({ endpoint }) => endpoint?.ports.length);
    return keysFor('service', publishing);
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind !== 'service' || change.type !== 'update') return [];
    const { old, object } = change;
    const isRelevant = old.endpoint !== object.endpoint && [old, object].some(hasRestrictedPort);
    return isRelevant ? keysFor('service', [object]) : [];
  }

  async reconcile({ id: serviceId }: Key): Promise<void> {
    const { store } = this.#components;
    const updated = updater(serviceId);
    const stale = store.view((tx) =>
      tx.find('task', { serviceId }).filter((task) => updated(tx, task)),
    );
    if (stale.length === 0) return;
    await store.batch(stale, (tx, { id }) => {
      const task = updated(tx, tx.get('task', id));
      if (task) tx.update('task', task);
    });
  }
}

/** Returns the task with the current lists; undefined if it has them. Tasks share endpoints, and keep doing so. */
function updater(serviceId: string): (tx: ReadTx, task: Task | undefined) => Task | undefined {
  const known = new Map<Endpoint, Endpoint>();
  let current: Endpoint | undefined;
  return (tx, task) => {
    if (!task?.endpoint || hasEnded(task)) return undefined;
    const latest = tx.get('service', serviceId)?.endpoint;
    if (latest !== current) known.clear();
    current = latest;
    const endpoint = known.get(task.endpoint) ?? withCurrentAllowLists(task.endpoint, current);
    known.set(task.endpoint, endpoint);
    return endpoint === task.endpoint ? undefined : { ...task, endpoint };
  };
}
