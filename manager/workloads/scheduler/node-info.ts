import { isIngressPort, mayConflict } from '../../../common/edge/published-ports.ts';
import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import type { GenericResource, PortConfig } from '../../../proto/gen/swarm/types.ts';
import { portKey } from '../../model/networks/networks.ts';
import { reservationsIn } from '../../model/specs/sidecars.ts';
import { occupies } from '../../model/tasks/tasks.ts';
import { taskBytes } from '../../store/encoding/sizes.ts';
import { noneReserved, type Reserved } from './resources.ts';

/** For how long, in milliseconds, a failure is held against a node. */
const FAULT_WINDOW_MS = 5 * 60 * 1000;
/** From how many failures in the window a node comes after the others. */
const MAX_FAULTS = 5;

interface Occupant {
  readonly task: Task;
  readonly generic: readonly GenericResource[];
}

/** A failing service is held against a node by version: the next version may be good. */
export function faultKey({ serviceId, specVersion }: Task): string {
  return `${serviceId}/${specVersion?.index ?? ''}`;
}

export function hostPorts({ endpoint }: Task): PortConfig[] {
  return (endpoint?.ports ?? []).filter((port) => !isIngressPort(port) && port.publishedPort !== 0);
}

/** One node and what is on it, as the filters and the spread look at it. */
export class NodeInfo {
  node: Node;
  readonly reserved: Reserved = noneReserved();
  /** Size of the service tasks that occupy the node. */
  taskBytes = 0;
  readonly #tasks = new Map<string, Occupant>();
  readonly #perService = new Map<string, number>();
  /** By service: the ids of tasks whose prepared task has a node. */
  readonly #leaving = new Map<string, Set<string>>();
  /** Several hold one port on different addresses. */
  readonly #ports = new Map<string, { port: PortConfig; task: Task }[]>();
  readonly #faults = new Map<string, number[]>();
  readonly #avoidedSince = new Map<string, number>();

  constructor(node: Node) {
    this.node = node;
  }

  /** Number of tasks that occupy the node. */
  get taskCount(): number {
    return this.#tasks.size;
  }

  countOf(serviceId: string): number {
    return this.#perService.get(serviceId) ?? 0;
  }

  /** For the spread, a slot counts only where its prepared task is. */
  spreadCountOf(serviceId: string): number {
    return this.countOf(serviceId) - (this.#leaving.get(serviceId)?.size ?? 0);
  }

  setLeaving({ id, serviceId }: Task, isLeaving: boolean): void {
    const ids = this.#leaving.get(serviceId);
    if (isLeaving && this.has(id)) this.#leaving.set(serviceId, (ids ?? new Set<string>()).add(id));
    else if (ids?.delete(id) && ids.size === 0) this.#leaving.delete(serviceId);
  }

  /** Calls `decide` as if the task were not on the node. */
  without<T>(taskId: string, decide: () => T): T {
    const occupant = this.#tasks.get(taskId);
    this.remove(taskId);
    try {
      return decide();
    } finally {
      if (occupant) this.place(occupant.task, occupant.generic);
    }
  }

  has(taskId: string): boolean {
    return this.#tasks.has(taskId);
  }

  /** The task that has a host port, perhaps on one of the same addresses. */
  portHolder(port: PortConfig): Task | undefined {
    return this.#ports.get(portKey(port))?.find((held) => mayConflict(held.port, port))?.task;
  }

  /** Takes a task, or its next state, into account; true when that freed something. */
  put(task: Task): boolean {
    const had = this.remove(task.id);
    if (!occupies(task)) return had;
    this.place(task, task.assignedGenericResources);
    return false;
  }

  /** A task that is to be here, with the generic resources that were claimed for it. */
  place(task: Task, generic: readonly GenericResource[]): void {
    const occupant = { task, generic };
    this.#tasks.set(task.id, occupant);
    this.#account(occupant, 1);
    for (const port of hostPorts(task)) {
      const key = portKey(port);
      this.#ports.set(key, [{ port, task }, ...(this.#ports.get(key) ?? [])]);
    }
  }

  /** True when the task was there. */
  remove(taskId: string): boolean {
    const occupant = this.#tasks.get(taskId);
    if (!occupant) return false;
    this.#tasks.delete(taskId);
    this.setLeaving(occupant.task, false);
    this.#account(occupant, -1);
    for (const port of hostPorts(occupant.task)) {
      const others = this.#ports.get(portKey(port))?.filter(({ task }) => task.id !== taskId) ?? [];
      if (others.length > 0) this.#ports.set(portKey(port), others);
      else this.#ports.delete(portKey(port));
    }
    return true;
  }

  /** Times are milliseconds since the epoch. */
  noteFault(key: string, at: number): void {
    const times = this.#faults.get(key) ?? [];
    times.push(at);
    this.#faults.set(key, times.slice(-2 * MAX_FAULTS));
  }

  /** Puts the node after the others at once, for the length of the window. */
  avoid(key: string, at: number): void {
    this.#avoidedSince.set(key, Math.max(at, this.#avoidedSince.get(key) ?? 0));
  }

  /** Failures within the window, or none as long as they are few. */
  faultsOf(key: string, now: number): number {
    const [times, avoidedSince] = [this.#faults.get(key), this.#avoidedSince.get(key)];
    if (!times && avoidedSince === undefined) return 0;
    const isRecent = (at: number) => at > now - FAULT_WINDOW_MS;
    const recent = times?.filter(isRecent) ?? [];
    if (recent.length === 0) this.#faults.delete(key);
    if (avoidedSince !== undefined && isRecent(avoidedSince)) return MAX_FAULTS + recent.length;
    this.#avoidedSince.delete(key);
    return recent.length >= MAX_FAULTS ? recent.length : 0;
  }

  #account({ task, generic }: Occupant, sign: 1 | -1): void {
    const { reserved } = this;
    const wanted = reservationsIn(task.spec);
    reserved.nanoCpus += sign * (wanted?.nanoCpus ?? 0);
    reserved.memoryBytes += sign * (wanted?.memoryBytes ?? 0);
    for (const resource of generic) {
      if (sign > 0) reserved.generic.push(resource);
      else reserved.generic.splice(reserved.generic.indexOf(resource), 1);
    }
    if (task.serviceId !== '') this.taskBytes += sign * taskBytes(task);
    const count = this.countOf(task.serviceId) + sign;
    if (count > 0) this.#perService.set(task.serviceId, count);
    else this.#perService.delete(task.serviceId);
  }
}
