import {
  type Backend,
  type KnownTask,
  parseServerName,
  targetsOf,
  versionWith,
} from './config/index.ts';
import type { RoutedTasks } from './types.ts';

/** The routed tasks. While gossip is incomplete, a task that it does not mention keeps its last state. */
export class KnownTasks {
  /** The services whose displaced tasks count as ready. */
  readonly readmitted = new Set<string>();
  readonly #gossip: RoutedTasks;
  /** By service ID, then task ID. */
  readonly #last = new Map<string, Map<string, KnownTask>>();

  constructor(gossip: RoutedTasks) {
    this.#gossip = gossip;
  }

  of(serviceId: string): KnownTask[] {
    const last = this.#last.get(serviceId);
    const tasks = new Map(this.#gossip.isComplete() ? [] : last);
    for (const task of this.#gossip.of(serviceId)) {
      const before = last?.get(task.taskId);
      const formerCanaryId = before?.canaryId || before?.formerCanaryId;
      tasks.set(task.taskId, formerCanaryId ? { ...task, formerCanaryId } : task);
    }
    this.#last.set(serviceId, tasks);
    if (!this.readmitted.has(serviceId)) return [...tasks.values()];
    return [...tasks.values()].map((task) =>
      task.isDisplaced ? { ...task, isReady: true } : task,
    );
  }

  /** Learns of a task from an enabled server of an adopted worker. */
  adopt({ source, target }: Backend, serverName: string, canaryId?: string): void {
    const server = parseServerName(serverName);
    if (!server || !target) return;
    const { taskId } = server;
    const [address = '', port] = server.address.split(':');
    const tasks = this.#last.get(source.serviceId) ?? new Map<string, KnownTask>();
    const known = tasks.get(taskId);
    const ports = new Map(known?.ports);
    for (const [index, one] of targetsOf(source).entries())
      if (index === 0 || !ports.has(one.port)) ports.set(one.port, Number(port));
    const specVersion =
      versionWith(source, target, server.protocol) ??
      known?.specVersion ??
      source.versions?.current[0];
    this.#last.set(
      source.serviceId,
      tasks.set(taskId, { taskId, address, ports, specVersion, isReady: true, canaryId }),
    );
  }

  /** Forgets the services of all other backends. */
  retain(backends: readonly Backend[]): void {
    const routed = new Set(backends.map(({ source }) => source.serviceId));
    for (const serviceId of this.#last.keys()) {
      if (!routed.has(serviceId)) this.#last.delete(serviceId);
    }
  }
}
