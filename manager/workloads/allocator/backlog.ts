import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { isAllocated, isIngress } from '../../model/networks/networks.ts';
import { reserveNodesOf } from '../../model/services/wake-reserve.ts';
import { exhaustedNetworkOf, isPreempted } from '../../model/tasks/task-addresses.ts';
import { hasEnded, isRunnable, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { positionedNetworks } from './position.ts';

/** What the allocator has to look at, as sets of ids. */
function noWork() {
  return {
    networks: new Set<string>(),
    services: new Set<string>(),
    tasks: new Set<string>(),
    nodes: new Set<string>(),
    /** Networks that are gone and may have left a position. */
    removedNetworks: new Set<string>(),
  };
}

/**
 * Turns commits into work. Tasks that could not be allocated are put aside and come back when
 * anything that they might wait for changes; what that is, is in the store, so that no timer is
 * needed.
 */
export class Backlog {
  #work = noWork();
  readonly #waiting = new Set<string>();
  readonly #waitingNodes = new Set<string>();
  #retry = false;
  #allNodes = false;

  /** Everything in the store that is not as it should be. */
  scan(tx: ReadTx): void {
    for (const network of tx.all('network')) {
      if (!isAllocated(network)) this.#work.networks.add(network.id);
    }
    for (const { id } of tx.all('service')) this.#work.services.add(id);
    for (const task of tx.all('task')) if (needsAllocation(task)) this.#work.tasks.add(task.id);
    for (const id of positionedNetworks(tx)) {
      if (!tx.get('network', id)) this.#work.removedNetworks.add(id);
    }
    this.#allNodes = true;
  }

  get isEmpty(): boolean {
    const sets = Object.values(this.#work);
    const retries = this.#retry && this.#waiting.size + this.#waitingNodes.size > 0;
    return !this.#allNodes && !retries && sets.every(({ size }) => size === 0);
  }

  /** Puts a task aside until something changes. */
  wait(taskId: string): void {
    this.#waiting.add(taskId);
  }

  /** Puts a node aside likewise. Returns false if it was waiting already. */
  waitForAddress(nodeId: string): boolean {
    const isFirst = !this.#waitingNodes.has(nodeId);
    this.#waitingNodes.add(nodeId);
    return isFirst;
  }

  stopWaiting(nodeId: string): void {
    this.#waitingNodes.delete(nodeId);
  }

  take(tx: ReadTx): ReturnType<typeof noWork> {
    const retried = this.#retry ? this.#waiting : [];
    const all = this.#allNodes ? Array.from(tx.all('node'), ({ id }) => id) : [];
    const work = {
      ...this.#work,
      tasks: new Set([...retried, ...this.#work.tasks]),
      nodes: new Set([...(this.#retry ? this.#waitingNodes : []), ...all, ...this.#work.nodes]),
    };
    this.#work = noWork();
    if (this.#retry) this.#waiting.clear();
    this.#retry = false;
    this.#allNodes = false;
    return work;
  }

  note(change: StoreChange): void {
    const { id } = change.object;
    switch (change.kind) {
      case 'network':
        this.#retry = true;
        if (change.type === 'remove') this.#work.removedNetworks.add(id);
        else if (!isAllocated(change.object)) this.#work.networks.add(id);
        if (isIngress(change.object) || change.type === 'remove') this.#allNodes = true;
        break;
      case 'service':
        this.#retry = true;
        if (change.type !== 'remove') this.#work.services.add(id);
        for (const nodeId of reserveNodesOf(change)) this.#work.nodes.add(nodeId);
        break;
      case 'task':
        this.#noteTask(change.object, change.type === 'update' ? change.old : undefined);
        if (change.type === 'remove') this.#noteEnd(change.object);
        break;
      case 'node':
        if (change.type === 'create') this.#work.nodes.add(id);
        else if (change.type === 'remove' || freedAddress(change.old, change.object)) {
          this.#retry = true;
        }
        break;
      default:
    }
  }

  #noteTask(task: Task, old: Task | undefined): void {
    if (needsAllocation(task)) {
      // The reason that was written on a waiting task is no reason to try again.
      if (!this.#waiting.has(task.id)) this.#work.tasks.add(task.id);
      return;
    }
    this.#waiting.delete(task.id);
    if (old && mayRelease(old, task)) this.#retry = true;
    if (old && !hasEnded(old) && hasEnded(task)) this.#noteEnd(task);
  }

  #noteEnd(task: Task): void {
    this.#work.tasks.delete(task.id);
    this.#waiting.delete(task.id);
    if (task.networks.length === 0) return;
    this.#retry = true;
    if (task.nodeId) this.#work.nodes.add(task.nodeId);
  }
}

/** A new task, or a preempted one for which the scheduler has found a node. */
export function needsAllocation(task: Task): boolean {
  if (!isRunnable(task)) return false;
  return (
    stateOf(task) === TaskState.NEW || (isPreempted(task) && exhaustedNetworkOf(task) !== undefined)
  );
}

/** The task may have become preemptible, or ended a reservation. */
function mayRelease(old: Task, task: Task): boolean {
  if (old.desiredState !== task.desiredState)
    return hasEnded(task) || stateOf(task) <= TaskState.PENDING;
  if (stateOf(old) !== TaskState.PENDING || task.networks.length === 0) return false;
  return stateOf(task) !== TaskState.PENDING || old.status?.err !== task.status?.err;
}

function freedAddress(old: Node, node: Node): boolean {
  return old.attachments.some(
    ({ network }) => !node.attachments.some((held) => held.network?.id === network?.id),
  );
}
