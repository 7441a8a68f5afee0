import type { Clock } from '../../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState, type TaskStatus } from '../../../proto/gen/swarm/types.ts';
import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import { findIngress, isAllocated } from '../../model/networks/networks.ts';
import { changedStatus } from '../../model/task-status.ts';
import { isPreempted, lacksAddress } from '../../model/tasks/task-addresses.ts';
import type { Store, StoreChange, WriteTx } from '../../store/types.ts';
import { Backlog, needsAllocation } from './backlog.ts';
import { AddressesExhausted, allocationFailure } from './errors.ts';
import { allocateNetwork } from './network.ts';
import { attachNode } from './node.ts';
import { removePositions } from './position.ts';
import { type Priority, priorityOf, requireUnreserved } from './priority.ts';
import { allocateService, isServiceAllocated } from './service.ts';
import { allocateTask } from './task.ts';

const ALLOCATED = 'pending task scheduling';
const WAITING = 'waiting for network resources';

/**
 * Gives tasks and nodes their addresses: tasks go from NEW to PENDING here.
 * It has no state but what it still has to look at; every allocation is computed from the store
 * inside the transaction that writes it, so a crash or a change of leader can neither lose an
 * address nor hand it out twice. Objects compete for addresses, so they share one key and are
 * allocated in batches; one that fails is set aside.
 */
export class Allocator implements Controller {
  readonly name = 'allocator';
  readonly backoff = { initialMs: 1_000, maxMs: 1_000 };
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #backlog = new Backlog();
  #mustScan = true;

  constructor(components: ControllerComponents) {
    this.#store = components.store;
    this.#clock = components.clock;
    this.#logger = components.logger;
  }

  initialKeys(): Key[] {
    this.#mustScan = true;
    return [CLUSTER];
  }

  keysOf(change: StoreChange): Key[] {
    this.#backlog.note(change);
    return this.#backlog.isEmpty ? [] : [CLUSTER];
  }

  async reconcile(): Promise<void> {
    try {
      await this.#pass();
    } catch (error) {
      // The pass took work from the backlog that is not done.
      this.#mustScan = true;
      throw error;
    }
  }

  /** Networks before services before tasks, as the later need the earlier. Replacements and nodes come first. */
  async #pass(): Promise<void> {
    const work = this.#store.view((tx) => {
      if (this.#mustScan) this.#backlog.scan(tx);
      this.#mustScan = false;
      return this.#backlog.take(tx);
    });
    const exhausted = new Map<string, AddressesExhausted>();
    const tasks = this.#store.view((tx) =>
      groupBy([...work.tasks], (id) => priorityOf(tx, tx.get('task', id))),
    );
    const allocateTasks = (priority: Priority) =>
      this.#store.batch(tasks.get(priority) ?? [], (tx, id) =>
        this.#allocateTask(tx, id, exhausted),
      );
    await Promise.all([
      this.#store.batch(work.removedNetworks, (tx, id) => removePositions(tx, id)),
      this.#store.batch(work.networks, (tx, id) => this.#allocateNetwork(tx, id)),
      this.#store.batch(work.services, (tx, id) => this.#allocateService(tx, id)),
      allocateTasks('replacement'),
      this.#store.batch(work.nodes, (tx, id) => this.#attachNode(tx, id, exhausted)),
      allocateTasks('successor'),
      allocateTasks('new'),
    ]);
  }

  #allocateNetwork(tx: WriteTx, id: string): void {
    const network = tx.get('network', id);
    if (!network || isAllocated(network)) return;
    try {
      tx.update('network', allocateNetwork(tx, network));
    } catch (error) {
      this.#logger.warn({ network: id, err: errorMessage(error) }, 'network is not allocated');
    }
  }

  #allocateService(tx: WriteTx, id: string): void {
    const service = tx.get('service', id);
    if (!service) return;
    try {
      if (!isServiceAllocated(tx, service)) tx.update('service', allocateService(tx, service));
    } catch (error) {
      this.#logger.warn({ service: id, err: errorMessage(error) }, 'service is not allocated');
    }
  }

  #attachNode(tx: WriteTx, id: string, exhausted: Map<string, AddressesExhausted>): void {
    try {
      const ingress = tx.get('node', id)?.attachments.length === 0 ? findIngress(tx) : undefined;
      if (ingress && isAllocated(ingress)) {
        const known = exhausted.get(ingress.id);
        if (known) throw known;
        requireUnreserved(tx, ingress, { tasks: [] });
      }
      attachNode(tx, id);
      this.#backlog.stopWaiting(id);
    } catch (error) {
      if (error instanceof AddressesExhausted) {
        exhausted.set(error.networkId, error);
        if (!this.#backlog.waitForAddress(id)) return;
      }
      this.#logger.warn({ node: id, err: errorMessage(error) }, 'node is not attached');
    }
  }

  /** `exhausted`: the kinds of tasks for which this pass found no address left. */
  #allocateTask(tx: WriteTx, id: string, exhausted: Map<string, AddressesExhausted>): void {
    const task = tx.get('task', id);
    if (!task || !needsAllocation(task)) return;
    // A preempted task needs only some of its template's networks.
    const key = `${templateOf(task)} ${priorityOf(tx, task)} ${task.networks.map(lacksAddress)}`;
    try {
      const known = exhausted.get(key);
      if (known) throw known;
      this.#admit(tx, task);
    } catch (error) {
      if (error instanceof AddressesExhausted) exhausted.set(key, error);
      if (!isSwarmError(error)) this.#logger.error({ err: error, task: id }, 'allocation failed');
      this.#backlog.wait(id);
      this.#explain(tx, task, error);
    }
  }

  #admit(tx: WriteTx, task: Task): void {
    const allocated = allocateTask(tx, task);
    const status = this.#status(task, { state: TaskState.PENDING, message: ALLOCATED, err: '' });
    const pending = { ...allocated, status };
    tx.update('task', pending);
    if (!task.nodeId) return;
    try {
      attachNode(tx, task.nodeId, [pending]);
    } catch (error) {
      tx.update('task', task);
      throw error;
    }
  }

  #explain(tx: WriteTx, task: Task, error: unknown): void {
    const failure = allocationFailure(error);
    if (task.status?.err === failure.err || isPreempted(task)) return;
    const status = this.#status(task, { state: TaskState.NEW, message: WAITING, ...failure });
    tx.update('task', { ...task, status });
  }

  #status(task: Task, change: Partial<TaskStatus>): TaskStatus {
    return changedStatus(task.status, { ...change, timestamp: new Date(this.#clock.now()) });
  }
}

/** Equal for tasks that need the same networks, the ingress included. */
function templateOf({ id, serviceId, specVersion }: Task): string {
  return serviceId ? `${serviceId}/${specVersion?.index}` : id;
}
