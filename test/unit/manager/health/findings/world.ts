import type { Diagnosis } from '../../../../../common/api/health/findings.ts';
import type { RaftView } from '../../../../../manager/health/findings/context.ts';
import { diagnose } from '../../../../../manager/health/findings/diagnose.ts';
import type { HostProbes } from '../../../../../manager/health/findings/hosts/diagnose-host.ts';
import { resolveTarget } from '../../../../../manager/health/findings/resolve-target.ts';
import type { ReadTx, Store } from '../../../../../manager/store/types.ts';
import { Node, Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

type NodeFields = Parameters<typeof Node.fromPartial>[0];
type ServiceFields = Parameters<typeof Service.fromPartial>[0];
type TaskFields = Parameters<typeof Task.fromPartial>[0];

/** A store to fill by hand, and to diagnose on virtual time. */
export class World {
  readonly clock = new VirtualClock();
  readonly store: Store = localStore(this.clock).store;
  raft: RaftView = { hasLeader: true, members: [] };
  #tasks = 0;

  async nodes(
    names: readonly string[],
    fields: (index: number) => NodeFields = () => ({}),
  ): Promise<void> {
    await this.store.batch(names.entries(), (tx, [index, id]) => {
      const extra = fields(index);
      const description = { hostname: id, ...extra.description };
      const status = { state: NodeState.READY };
      tx.create('node', Node.fromPartial({ id, status, spec: {}, ...extra, description }));
    });
  }

  async service(name: string, fields: ServiceFields = {}): Promise<void> {
    const mode = { $case: 'replicated', replicated: { replicas: 1 } } as const;
    const spec = { annotations: { name }, mode, ...fields.spec };
    const service = Service.fromPartial({
      id: `${name}id`,
      specVersion: { index: 1 },
      ...fields,
      spec,
    });
    await this.store.update((tx) => tx.create('service', service));
  }

  /** Adds a task that entered its state now: by default, a running one in slot 1 on node `a`. */
  async task(service: string, fields: TaskFields = {}): Promise<string> {
    const id = `task${++this.#tasks}`;
    const timestamp = new Date(this.clock.now());
    const task = Task.fromPartial({
      ...{ id, serviceId: `${service}id`, slot: 1, nodeId: 'a', logicalTime: this.#tasks },
      specVersion: { index: 1 },
      desiredState: TaskState.RUNNING,
      ...fields,
      status: { state: TaskState.RUNNING, timestamp, ...fields.status },
    });
    await this.store.update((tx) => tx.create('task', task));
    return id;
  }

  failed(service: string, err: string, fields: TaskFields = {}): Promise<string> {
    const exitCode = Number(/exit \((\d+)\)/.exec(err)?.[1] ?? 0);
    const status = { state: TaskState.FAILED, err, container: { containerId: 'c', exitCode } };
    return this.task(service, { desiredState: TaskState.SHUTDOWN, status, ...fields });
  }

  why(ref?: string, probes?: HostProbes): Promise<Diagnosis> {
    const view = <T>(read: (tx: ReadTx) => T) => this.store.view(read);
    const target = ref === undefined ? undefined : view((tx) => resolveTarget(tx, ref));
    return diagnose({ clock: this.clock, view, raft: this.raft }, target, probes);
  }

  /** `severity kind: summary` of each finding. */
  async summaries(ref?: string): Promise<string[]> {
    const { findings } = await this.why(ref);
    return findings.map(({ severity, kind, summary }) => `${severity} ${kind}: ${summary}`);
  }
}

/** Nodes `a` and `b`, and the service `web` without tasks. */
export async function webWorld(fields: ServiceFields = {}): Promise<World> {
  const world = new World();
  await world.nodes(['a', 'b']);
  await world.service('web', fields);
  return world;
}
