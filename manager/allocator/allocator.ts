import type { Clock } from '../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';
import { TaskState, type TaskStatus } from '../../proto/gen/swarm/types.ts';
import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../controller/controller.ts';
import { isAllocated } from '../model/networks.ts';
import type { Store, StoreChange, WriteTx } from '../store/types.ts';
import { Backlog, isNew } from './backlog.ts';
import { AddressesExhausted } from './errors.ts';
import { allocateNetwork } from './network.ts';
import { attachNode } from './node.ts';
import { removePositions } from './position.ts';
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

  /** Networks before services before tasks, as the later need the earlier. */
  async #pass(): Promise<void> {
    const work = this.#store.view((tx) => {
      if (this.#mustScan) this.#backlog.scan(tx);
      this.#mustScan = false;
      return this.#backlog.take(tx);
    });
    const exhausted = new Map<string, AddressesExhausted>();
    await Promise.all([
      this.#store.batch(work.removedNetworks, (tx, id) => removePositions(tx, id)),
      this.#store.batch(work.networks, (tx, id) => this.#allocateNetwork(tx, id)),
      this.#store.batch(work.services, (tx, id) => this.#allocateService(tx, id)),
      this.#store.batch(work.nodes, (tx, id) => this.#attachNode(tx, id)),
      this.#store.batch(work.tasks, (tx, id) => this.#allocateTask(tx, id, exhausted)),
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

  #attachNode(tx: WriteTx, id: string): void {
    try {
      attachNode(tx, id);
    } catch (error) {
      this.#logger.warn({ node: id, err: errorMessage(error) }, 'node is not attached');
      if (error instanceof AddressesExhausted) this.#backlog.waitForAddress(id);
    }
  }

  /** `exhausted`: by `templateOf`, the tasks for which this pass found no address left. */
  #allocateTask(tx: WriteTx, id: string, exhausted: Map<string, AddressesExhausted>): void {
    const task = tx.get('task', id);
    if (!task || !isNew(task)) return;
    try {
      const known = exhausted.get(templateOf(task));
      if (known) throw known;
      this.#admit(tx, task);
    } catch (error) {
      if (error instanceof AddressesExhausted) exhausted.set(templateOf(task), error);
      if (!isSwarmError(error)) this.#logger.error({ err: error, task: id }, 'allocation failed');
      this.#backlog.wait(id);
      this.#explain(tx, task, errorMessage(error));
    }
  }

  #admit(tx: WriteTx, task: Task): void {
    const allocated = allocateTask(tx, task);
    const status = this.#status(task, TaskState.PENDING, ALLOCATED, '');
    const pending = { ...allocated, status };
    tx.update('task', pending);
    if (!task.nodeId) return;
    try {
      attachNode(tx, task.nodeId);
    } catch (error) {
      tx.update('task', task);
      throw error;
    }
  }

  #explain(tx: WriteTx, task: Task, err: string): void {
    if (task.status?.err === err) return;
    tx.update('task', { ...task, status: this.#status(task, TaskState.NEW, WAITING, err) });
  }

  #status(task: Task, state: TaskState, message: string, err: string): TaskStatus {
    const timestamp = new Date(this.#clock.now());
    return { appliedBy: '', ...task.status, state, message, err, timestamp };
  }
}

/** Equal for tasks that need the same networks, the ingress included. */
function templateOf({ id, serviceId, specVersion }: Task): string {
  return serviceId ? `${serviceId}/${specVersion?.index}` : id;
}
