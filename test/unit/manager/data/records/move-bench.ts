import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Startable } from '../../../../../common/async/startable.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { HoldExpiry } from '../../../../../manager/data/holds/expiry.ts';
import type {
  CopyOptions,
  Transfer,
  VolumeCopier,
} from '../../../../../manager/data/operations/sources/move/copier.ts';
import { VolumeMover } from '../../../../../manager/data/operations/sources/move/mover.ts';
import { ownerName } from '../../../../../manager/model/volumes/claims.ts';
import { Allocator } from '../../../../../manager/workloads/allocator/allocator.ts';
import { Orchestrator } from '../../../../../manager/workloads/orchestrator/orchestrator.ts';
import { Scheduler } from '../../../../../manager/workloads/scheduler/scheduler.ts';
import { Node, type Task, type VolumeMove } from '../../../../../proto/gen/swarm/objects.ts';
import { Mount_MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import type { VirtualClock } from '../../../../support/virtual-clock.ts';
import { type Bench, controlBench, serviceSpec } from '../../control-fixture.ts';

type Spec = NonNullable<Parameters<typeof serviceSpec>[1]>;
export type Step = 'check' | 'copy' | 'final' | 'install' | 'discard';

const AGENT_MS = 20;

export interface ServiceOptions {
  readonly volumes?: readonly string[];
  readonly policy?: string;
  readonly mode?: Spec['mode'];
  readonly task?: Spec['task'];
}

/** A leader's loops with nodes `a`, `b` and `c`, agents that obey at once, and a copier that records calls. */
export class MoveBench {
  readonly store: Bench['store'];
  readonly control: Bench['control'];
  readonly context: Bench['context'];
  readonly random: Bench['context']['random'];
  readonly clock: VirtualClock;
  readonly calls: (Transfer & { readonly step: Step })[] = [];
  /** What a step does instead of succeeding at once. */
  steps: Partial<Record<Step, (options?: CopyOptions) => Promise<void>>> = {};
  #parts: Startable[] = [];

  private constructor({ store, control, context }: Bench) {
    this.store = store;
    this.control = control;
    this.context = context;
    this.random = context.random;
    this.clock = context.clock as VirtualClock;
    store.subscribe(({ changes }) => {
      for (const { kind, object } of changes) {
        if (kind === 'task') this.clock.setTimer(AGENT_MS, () => void this.#obey(object.id));
      }
    });
  }

  /** Only `a` is active at first, so that services start there. */
  static async start(t: TestContext, ...services: [string, ServiceOptions?][]): Promise<MoveBench> {
    const bench = new MoveBench(await controlBench());
    t.after(() => bench.#stop());
    await bench.#addNode('a');
    await bench.newLeader();
    for (const [name, options] of services) await bench.createService(name, options);
    for (const id of ['b', 'c']) await bench.#addNode(id);
    return bench;
  }

  async newLeader({ hasClusterApi = true } = {}): Promise<void> {
    await this.#stop();
    const { store, clock, random } = this;
    const volumeCopier = hasClusterApi ? this.#copier() : undefined;
    const components = { store, clock, random, logger: silentLogger, volumeCopier };
    this.#parts = [
      runnerOf(Allocator, components),
      runnerOf(Orchestrator, components),
      new Scheduler(components),
      runnerOf(VolumeMover, components),
      runnerOf(HoldExpiry, components),
    ];
    for (const part of this.#parts) await part.start();
  }

  async createService(name: string, options: ServiceOptions = {}): Promise<void> {
    const { volumes = ['data'], policy = 'pin', mode, task } = options;
    const mounts = volumes.map((source, at) => ({
      type: Mount_MountType.VOLUME,
      source,
      target: `/mnt/${at}`,
      volumeOptions: { labels: { 'swarm.volume.policy': policy } },
    }));
    const runtime = { $case: 'container' as const, container: { image: 'busybox', mounts } };
    await this.control.createService({
      spec: serviceSpec(name, { task: { ...task, runtime }, ...(mode ? { mode } : {}) }),
    });
    await this.run();
  }

  run(ms = 500): Promise<void> {
    return this.clock.advance(ms);
  }

  /** Begins a move and lets it get as far as it can in a moment. */
  async move(volume = 'data', toNodeId = 'b', fromNodeId = 'a'): Promise<() => VolumeMove> {
    const { move } = await this.control.moveVolume({ volume, fromNodeId, toNodeId });
    await this.run();
    return () => this.store.view((tx) => tx.get('move', move?.id ?? '')) ?? assert.fail('no move');
  }

  changeNode(id: string, change: Parameters<typeof Node.fromPartial>[0]): Promise<void> {
    return this.store.update((tx) => {
      const node = tx.get('node', id) ?? assert.fail(`no node ${id}`);
      tx.update('node', Node.fromPartial({ ...node, ...change }));
    });
  }

  tasks(): Task[] {
    return this.store.view((tx) => [...tx.all('task')]);
  }

  /** `db.1@a` for each task that runs. */
  running(): string[] {
    return this.tasks()
      .filter(({ status }) => status?.state === TaskState.RUNNING)
      .map((task) => `${task.serviceAnnotations?.name}.${task.slot}@${task.nodeId}`)
      .sort();
  }

  /** `a/data: db.1` for each copy that has owners. */
  owners(): string[] {
    const claims = this.store.view((tx) => [...tx.all('claim')]);
    const owned = claims.filter(({ owners }) => owners.length > 0);
    return owned.map(({ id, owners }) => `${id}: ${owners.map(ownerName).sort()}`).sort();
  }

  holds(): string[] {
    return this.store.view((tx) => Array.from(tx.all('hold'), ({ id }) => id)).sort();
  }

  async #stop(): Promise<void> {
    for (const part of this.#parts.splice(0).reverse()) await part.stop();
  }

  #addNode(id: string): Promise<void> {
    const description = { hostname: id, resources: { nanoCpus: 4e9, memoryBytes: 8e9 } };
    const node = Node.fromPartial({
      id,
      spec: {},
      description,
      status: { state: NodeState.READY },
    });
    return this.store.update((tx) => tx.create('node', node));
  }

  #obey(taskId: string): Promise<void> {
    return this.store.update((tx) => {
      const task = tx.get('task', taskId);
      if (!task?.status || task.status.state < TaskState.ASSIGNED) return;
      if (tx.get('node', task.nodeId)?.status?.state === NodeState.DOWN) return;
      const isStopping = task.desiredState >= TaskState.SHUTDOWN;
      const state = isStopping
        ? TaskState.SHUTDOWN
        : Math.min(task.desiredState, TaskState.RUNNING);
      if (task.status.state >= state || task.status.state > TaskState.RUNNING) return;
      const appliedAt = new Date(this.clock.now());
      tx.update('task', { ...task, status: { ...task.status, state, appliedAt } });
    });
  }

  #copier(): VolumeCopier {
    const call = async (step: Step, transfer: Transfer, options?: CopyOptions) => {
      this.calls.push({ ...transfer, step });
      await this.steps[step]?.(options);
    };
    return {
      check: (transfer) => call('check', transfer),
      copy: (transfer, options) => call(options.isFinal ? 'final' : 'copy', transfer, options),
      install: (transfer) => call('install', transfer),
      discard: (transfer) => call('discard', transfer),
    };
  }
}

export function hangs(): Promise<void> {
  return new Promise(() => undefined);
}
