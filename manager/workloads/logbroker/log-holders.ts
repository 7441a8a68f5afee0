import { identityOf } from '../../../common/docker/logs/log-selector.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { StoreChange } from '../../store/types.ts';

const STACKS_MAX = 1_000;

/** A node's removed tasks of one service: when the first was created, and when the last was removed. */
export interface Holding {
  readonly from: number;
  readonly until: number;
}

interface ServiceHolders {
  /** This leader has seen all of the service's tasks. */
  readonly isComplete: boolean;
  readonly nodes: Map<string, Holding>;
}

/**
 * Which nodes keep logs of a service's removed tasks, as far as this leader has seen. It spares the
 * other nodes a request, and the client a warning while one of those is down.
 */
export class LogHolders {
  readonly #services = new Map<string, ServiceHolders>();
  /** For removed services and jobs: by stack, service name and node. */
  readonly #stacks = new Map<string, Map<string, Map<string, Holding>>>();
  /** Of the nodes that were removed. */
  readonly #names = new Map<string, string>();

  /** `exists`: whether the store has a service. */
  note(change: StoreChange, now: number, exists: (serviceId: string) => boolean): void {
    const { id } = change.object;
    if (change.kind === 'service' && change.type === 'create')
      this.#services.set(id, { isComplete: true, nodes: new Map() });
    if (change.type !== 'remove') return;
    if (change.kind === 'service') this.#services.delete(id);
    if (change.kind === 'node') this.#names.set(id, change.object.description?.hostname || id);
    if (change.kind === 'task') this.#noteTask(change.object, now, exists(change.object.serviceId));
  }

  of(serviceId: string): Readonly<ServiceHolders> | undefined {
    return this.#services.get(serviceId);
  }

  removedName(nodeId: string): string | undefined {
    return this.#names.get(nodeId);
  }

  /** Of the stack's removed services and jobs: those of the services in `names`, or all. */
  ofRemoved(stack: string, names: readonly string[]): [nodeId: string, Holding][] {
    const byName = [...(this.#stacks.get(stack) ?? [])];
    return byName.flatMap(([name, nodes]) =>
      names.length === 0 || names.includes(name) ? [...nodes] : [],
    );
  }

  #noteTask(task: Task, now: number, hasService: boolean): void {
    const { meta, nodeId, status } = task;
    if (nodeId === '' || !status?.container?.containerId) return;
    const nodes = hasService ? this.#nodesOfService(task.serviceId) : this.#nodesOfRemoved(task);
    const from = Math.min(nodes?.get(nodeId)?.from ?? now, meta?.createdAt?.getTime() ?? 0);
    nodes?.set(nodeId, { from, until: now });
  }

  #nodesOfService(serviceId: string): Map<string, Holding> {
    const holders = this.#services.get(serviceId) ?? { isComplete: false, nodes: new Map() };
    this.#services.set(serviceId, holders);
    return holders.nodes;
  }

  #nodesOfRemoved(task: Task): Map<string, Holding> | undefined {
    const { parent, serviceName, stack } = identityOf(task);
    if (stack === '') return undefined;
    const byName = this.#stacks.get(stack) ?? new Map();
    const nodes = byName.get(parent || serviceName) ?? new Map();
    this.#stacks.set(stack, byName.set(parent || serviceName, nodes));
    const [oldest = ''] = this.#stacks.keys();
    if (this.#stacks.size > STACKS_MAX) this.#stacks.delete(oldest);
    return nodes;
  }
}
