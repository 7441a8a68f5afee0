import type { TestContext } from 'node:test';
import { drainStatus } from '../../../../../manager/index.ts';
import { isRunnable, isRunning } from '../../../../../manager/model/tasks/tasks.ts';
import type { RebalanceRequest } from '../../../../../proto/gen/swarm/control.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import type { Node, Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import {
  type NodeSpec_Availability as Availability,
  type NodeSpec,
  ServiceSpec,
} from '../../../../../proto/gen/swarm/specs.ts';
import { ControlPlane } from '../../../../sim/control-plane.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { replicated } from '../../workloads/orchestrator/specs.ts';

type Spec = ReturnType<typeof replicated>;

export const HOST_PORT = { ports: [{ targetPort: 80, publishedPort: 80, publishMode: 1 }] };

/** A spec with parallelism 1 and a monitor period of one second, unless `fields` say otherwise. */
export function spec(replicas: number, fields: Partial<Spec> = {}, task: Spec['task'] = {}): Spec {
  const update = { parallelism: 1, monitor: { seconds: 1 }, ...fields.update };
  const restart = { condition: 2, delay: { seconds: 1 } };
  return replicated(replicas, { ...fields, update }, { restart, ...task });
}

export function mounting(mount: object): NonNullable<Spec['task']> {
  const mounts = [{ type: 1, source: 'data', target: '/data', ...mount }];
  return { runtime: { $case: 'container', container: { image: 'good', mounts } } };
}

/** A control plane with real agents, driven through the control API. Services go by name. */
export class Swarm {
  readonly plane: ControlPlane;

  private constructor(plane: ControlPlane) {
    this.plane = plane;
  }

  static async start(t: TestContext, nodes: number): Promise<Swarm> {
    const plane = await ControlPlane.start(nodes);
    t.after(() => plane.stop());
    return new Swarm(plane);
  }

  async create(name: string, fields: Spec): Promise<void> {
    const annotations = { ...fields.annotations, name };
    await this.plane.control.createService({
      spec: ServiceSpec.fromPartial({ ...fields, annotations }),
    });
    await this.plane.run(3_000);
  }

  async update(name: string, change: (spec: ServiceSpec) => ServiceSpec): Promise<void> {
    const { id, meta, spec } = this.service(name);
    const version = meta?.version?.index ?? 0;
    await this.plane.control.updateService({
      serviceId: id,
      version: { index: version },
      spec: change(spec as ServiceSpec),
      rollback: Rollback.NONE,
    });
  }

  async addNode(id: string): Promise<SimNode> {
    const node = await this.plane.addNode(id);
    await this.plane.run(200);
    return node;
  }

  async setAvailability(id: string, availability: Availability): Promise<void> {
    const { meta, spec } = this.node(id);
    const version = meta?.version?.index ?? 0;
    await this.plane.control.updateNode({
      nodeId: id,
      version: { index: version },
      spec: { ...(spec as NodeSpec), availability },
    });
  }

  async drain(nodeId: string, moveVolumes = false): Promise<void> {
    await this.plane.control.drainNode({ nodeId, moveVolumes });
  }

  drainStatus(id: string) {
    return this.plane.store.view((tx) => drainStatus(tx, this.node(id)));
  }

  isDrained(id: string): boolean {
    return this.drainStatus(id).State === 'drained';
  }

  blockers(id: string): string {
    const blocked = this.drainStatus(id).Steps.filter(({ State }) => State === 'blocked');
    return blocked.map(({ Name, Message }) => `${Name}: ${Message}`).join('\n');
  }

  rebalance(request: Partial<RebalanceRequest> = {}) {
    const defaults = { serviceIds: [], excludedNodeIds: [], dryRun: false };
    return this.plane.control.rebalanceServices({ ...defaults, ...request });
  }

  /** No move is planned or in flight. */
  isRebalanced(): boolean {
    const tasks = this.plane.store.view((tx) => [...tx.all('task')]).filter(isRunnable);
    return tasks.every((task) => !task.plannedMove && isRunning(task));
  }

  node(id: string): Node {
    return this.plane.store.view((tx) => tx.get('node', id)) as Node;
  }

  service(name: string): Service {
    return this.plane.store.view((tx) => tx.find('service', { name }))[0] as Service;
  }

  tasks(name: string): readonly Task[] {
    return this.plane.store.view((tx) => tx.find('task', { serviceId: this.service(name).id }));
  }

  running(name: string): Task[] {
    return this.tasks(name).filter((task) => isRunnable(task) && isRunning(task));
  }

  /** The service's running containers on each node. */
  spread(name: string): number[] {
    return this.plane.nodes.map((node) => node.containersOf(this.service(name).id));
  }

  /** Runs until `isDone`, and returns the fewest and the most containers that ran at a time. */
  async watch(name: string, isDone: () => boolean, limitMs = 120_000): Promise<[number, number]> {
    const counts = new Set<number>();
    const look = () => {
      counts.add(this.plane.containers(this.service(name).id));
      return isDone();
    };
    await this.plane.until(look, limitMs);
    return [Math.min(...counts), Math.max(...counts)];
  }
}
