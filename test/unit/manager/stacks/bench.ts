import type { TestContext } from 'node:test';
import type { StackObject } from '../../../../common/api/stacks/stack.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { findByName } from '../../../../manager/admission/stack/specs.ts';
import { containerOf, nameOf } from '../../../../manager/model/specs/specs.ts';
import { findStack, isUnderWay } from '../../../../manager/model/specs/stack-content.ts';
import { stackStatus } from '../../../../manager/stacks/status.ts';
import type { StackPlanResponse } from '../../../../proto/gen/swarm/control.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import type { Stack, StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { ControlPlane } from '../../../sim/control-plane.ts';
import { type DeployInit, deployOf } from './models.ts';

/**
 * The stack `app` on a control plane with real agents. A container of an image named `done…` exits with 0,
 * one of `crash…` with 1, and all others keep running.
 */
export class StackBench {
  readonly plane: ControlPlane;
  /** In the order in which they started. */
  readonly started: { readonly image: string; readonly nodeId: string; readonly at: number }[] = [];
  readonly #seen = new Set<unknown>();

  private constructor(plane: ControlPlane) {
    this.plane = plane;
  }

  static async start(t: TestContext, nodes = 2): Promise<StackBench> {
    const plane = await ControlPlane.start(nodes);
    t.after(() => plane.stop());
    return new StackBench(plane);
  }

  submit(services: readonly StackService[], init?: DeployInit): Promise<StackPlanResponse> {
    return this.plane.during(this.plane.control.deployStack(deployOf(services, init)));
  }

  /** Resolves with the changes when the rollout has ended. */
  async deploy(services: readonly StackService[], init?: DeployInit): Promise<string[]> {
    const plan = await this.submit(services, init);
    await this.settle();
    return describeChanges(plan);
  }

  async rollback(revision?: number, restoresAccess?: boolean): Promise<string[]> {
    const plan = await this.plane.during(
      this.plane.control.rollbackStack({ name: 'app', revision, restoresAccess }),
    );
    await this.settle();
    return describeChanges(plan);
  }

  settle(): Promise<number> {
    return this.until(() => !isUnderWay(this.stack));
  }

  until(isDone: () => boolean): Promise<number> {
    const look = () => {
      this.#runContainers();
      return isDone();
    };
    return this.plane.clock.until(look, 400_000, 100);
  }

  async update(key: string, change: (spec: ServiceSpec) => ServiceSpec): Promise<void> {
    const { id, meta, spec } = this.service(key) as Service;
    await this.plane.control.updateService({
      serviceId: id,
      version: meta?.version,
      spec: change(spec as ServiceSpec),
      rollback: Rollback.NONE,
    });
  }

  get stack(): Stack | undefined {
    return this.plane.store.view((tx) => findStack(tx, 'app'));
  }

  async status(): Promise<StackObject | undefined> {
    const { store, clock } = this.plane;
    const steps = store.view((tx) => stackStatus(tx, 'app', clock.now()));
    return (await new TimeSlices({ clock }, 'test').run(steps))?.object;
  }

  async state(): Promise<string> {
    const status = await this.status();
    return `${status?.State} ${status?.Revision}${status?.Message ? `: ${status.Message}` : ''}`;
  }

  service(key: string): Service | undefined {
    return this.plane.store.view((tx) => findByName(tx, 'service', `app_${key}`));
  }

  image(key: string): string | undefined {
    return containerOf(this.service(key)?.spec)?.image;
  }

  names(kind: 'service' | 'network' | 'secret'): string[] {
    return this.plane.store
      .view((tx) => tx.find(kind, { stack: 'app' }).map(({ spec }) => nameOf(spec)))
      .sort();
  }

  get images(): string[] {
    return this.started.map(({ image }) => image);
  }

  #runContainers(): void {
    for (const { id: nodeId, engine } of this.plane.nodes) {
      for (const { taskId = '', state } of [...engine.containers.values()]) {
        if (state.status !== 'running' || this.#seen.has(taskId)) continue;
        this.#seen.add(taskId);
        const runtime = this.plane.store.view((tx) => tx.get('task', taskId))?.spec?.runtime;
        const image = runtime?.$case === 'container' ? runtime.container.image : '';
        this.started.push({ image, nodeId, at: this.plane.clock.now() });
        if (/^(done|crash)/.test(image)) engine.exit(taskId, image.startsWith('done') ? 0 : 1);
      }
    }
  }
}

export function describeChanges({ changes }: StackPlanResponse): string[] {
  return changes.map(
    ({ action, name, restarts }) => `${action} ${name}${restarts ? ' (restarts)' : ''}`,
  );
}
