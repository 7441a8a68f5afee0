import type { TestContext } from 'node:test';
import { ROUTES_LABEL } from '../../../../../common/edge/routes/route.ts';
import { CANARY_LABEL } from '../../../../../common/workloads/policies/labels.ts';
import { SAMPLE_PERIOD_MS } from '../../../../../common/workloads/samples/period.ts';
import { isUpdating } from '../../../../../manager/model/releases/facts.ts';
import { withReplicas } from '../../../../../manager/model/services/autoscale.ts';
import { trafficSplitOf } from '../../../../../manager/model/services/canary.ts';
import { imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import { isRunnable, isRunning } from '../../../../../manager/model/tasks/tasks.ts';
import type { CanaryStatus, CanaryStatus_Phase } from '../../../../../proto/gen/swarm/canary.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import type { Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import { SampleReport } from '../../../../../proto/gen/swarm/samples.ts';
import type { StackService } from '../../../../../proto/gen/swarm/stacks.ts';
import type { ControlPlane } from '../../../../sim/control-plane.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { StackBench } from '../../stacks/bench.ts';
import { type DeployInit, type ServiceInit, service } from '../../stacks/models.ts';

export const MANUAL = 'steps=10,interval=10s,manual';

export interface WebInit extends ServiceInit {
  /** Empty for none, as is `route`. */
  readonly policy?: string;
  readonly route?: string;
  readonly labels?: Readonly<Record<string, string>>;
}

export function web(init: WebInit = {}, key = 'web'): StackService {
  const { policy = 'steps=10/50,interval=10s', route = `${key}.test:80,tls=off` } = init;
  const labels = {
    ...(policy && { [CANARY_LABEL]: policy }),
    ...(route && { [ROUTES_LABEL]: route }),
    ...init.labels,
  };
  const spec = { annotations: { name: `app_${key}`, labels }, ...init.spec };
  return service(key, { image: 'v1', replicas: 2, ...init, spec });
}

/** The service `app_web` on three nodes, each of which reports 100 requests per period. */
export class CanaryBench {
  readonly stack: StackBench;
  readonly plane: ControlPlane;
  readonly silentNodes = new Set<string>();
  /** Of the new version. */
  errorRate = 0;

  private constructor(stack: StackBench) {
    this.stack = stack;
    this.plane = stack.plane;
  }

  static async start(t: TestContext, init?: WebInit, deploy?: DeployInit): Promise<CanaryBench> {
    const bench = new CanaryBench(await StackBench.start(t, 3));
    await bench.stack.deploy([web(init)], deploy);
    bench.#report();
    return bench;
  }

  get service(): Service {
    return this.stack.service('web') as Service;
  }

  get status(): CanaryStatus {
    return this.service.canaryStatus as CanaryStatus;
  }

  /** Those that are meant to run. */
  tasks(image?: string): Task[] {
    return this.plane.store
      .view((tx) => tx.find('task', { serviceId: this.service.id }))
      .filter((task) => isRunnable(task) && (!image || imageOf(task.spec) === image));
  }

  ids(image?: string): string[] {
    return this.tasks(image)
      .map(({ id }) => id)
      .sort();
  }

  /** `v1 v1 v2*`, where the star is a canary's mark. */
  get running(): string {
    const describe = ({ spec, canary }: Task) => `${imageOf(spec)}${canary ? '*' : ''}`;
    return this.tasks().filter(isRunning).map(describe).sort().join(' ');
  }

  nodeOf(image: string): SimNode {
    return this.plane.nodes.find(({ id }) => id === this.tasks(image)[0]?.nodeId) as SimNode;
  }

  crash(image: string): void {
    this.nodeOf(image).engine.exit(this.tasks(image)[0]?.id ?? '', 1);
  }

  async release(image: string, phase?: CanaryStatus_Phase): Promise<void> {
    await this.stack.update('web', (spec) => withContainer(spec, { image }));
    if (phase !== undefined) await this.reach(phase);
  }

  rollBack(): Promise<unknown> {
    const { id: serviceId, meta, spec } = this.service;
    const request = { serviceId, version: meta?.version, spec, rollback: Rollback.PREVIOUS };
    return this.plane.control.updateService(request);
  }

  scale(replicas: number): Promise<void> {
    return this.stack.update('web', (spec) => withReplicas(spec, replicas));
  }

  label(key: string, value: string): Promise<void> {
    return this.stack.update('web', (spec) => ({
      ...spec,
      annotations: spec.annotations && {
        ...spec.annotations,
        labels: { ...spec.annotations.labels, [key]: value },
      },
    }));
  }

  act(verb: 'promote' | 'stop' | 'start' | 'restart'): Promise<unknown> {
    return this.plane.control[`${verb}Service`]({ serviceId: this.service.id });
  }

  reach(phase: CanaryStatus_Phase): Promise<number> {
    return this.stack.until(() => this.service.canaryStatus?.phase === phase);
  }

  untilRunning(tasks: string): Promise<number> {
    return this.stack.until(() => this.running === tasks);
  }

  settle(): Promise<number> {
    return this.stack.until(() => !isUpdating(this.service));
  }

  async fail(): Promise<void> {
    this.errorRate = 0.5;
    await this.settle();
    this.errorRate = 0;
  }

  #report(): void {
    const current = this.stack.service('web');
    const { canaryId = '', share = 0 } = (current && trafficSplitOf(current)) ?? {};
    const stable = { requests: 100 - share };
    const canary = { requests: share, errors: Math.round(share * this.errorRate) };
    const report = SampleReport.fromPartial({
      durationMs: SAMPLE_PERIOD_MS,
      coversTraffic: true,
      traffic: [{ serviceId: current?.id ?? '', canaryId, stable, canary }],
    });
    for (const { id } of this.plane.nodes)
      if (!this.silentNodes.has(id)) this.plane.samples.reports.emit(id, report);
    this.plane.clock.setTimer(SAMPLE_PERIOD_MS, () => this.#report());
  }
}
