import type { TestContext } from 'node:test';
import { ROUTES_LABEL } from '../../../../../common/edge/routes/route.ts';
import { AUTOSCALE_LABEL } from '../../../../../common/workloads/policies/labels.ts';
import { SAMPLE_PERIOD_MS } from '../../../../../common/workloads/samples/period.ts';
import { replicasOf } from '../../../../../manager/model/specs/modes.ts';
import { isRunning } from '../../../../../manager/model/tasks/tasks.ts';
import { SampleReport, type TrafficSample } from '../../../../../proto/gen/swarm/samples.ts';
import type { StackService } from '../../../../../proto/gen/swarm/stacks.ts';
import { StackBench } from '../../stacks/bench.ts';
import { type ServiceInit, service } from '../../stacks/models.ts';

export function labelsOf(policy: string, host = 'web'): Record<string, string> {
  return { [AUTOSCALE_LABEL]: policy, [ROUTES_LABEL]: `${host}.test:80,tls=off` };
}

export function web(policy: string, init: ServiceInit = {}, labels = {}): StackService {
  const annotations = { name: 'app_web', labels: { ...labelsOf(policy), ...labels } };
  return service('web', { ...init, spec: { ...init.spec, annotations } });
}

/** A deployed stack, whose nodes report `load` for its service `web`. Requests enter at `n1`. */
export async function loadedStack(t: TestContext, ...services: StackService[]) {
  const bench = await StackBench.start(t);
  const { plane } = bench;
  const load = { rps: 0, open: 0, hasDirectTraffic: false as boolean | undefined, silent: '' };
  const stored = () => bench.service('web')!;
  const tasks = () => plane.store.view((tx) => tx.find('task', { serviceId: stored().id }));
  const report = (nodeId: string, traffic: Partial<TrafficSample> = {}) => {
    const { rps, open, hasDirectTraffic } = load;
    const serviceId = stored().id;
    const stable = { requests: (rps * SAMPLE_PERIOD_MS) / 1_000 };
    const sample = SampleReport.fromPartial({
      durationMs: SAMPLE_PERIOD_MS,
      coversTraffic: true,
      traffic: nodeId === 'n1' ? [{ serviceId, stable, open, ...traffic }] : [],
      tasks: tasks()
        .filter(isRunning)
        .map(({ id }) => ({ serviceId, taskId: id, hasDirectTraffic })),
    });
    plane.samples.reports.emit(nodeId, sample);
  };
  const sample = () => {
    for (const { id } of plane.nodes) if (id !== load.silent) report(id);
    plane.clock.setTimer(SAMPLE_PERIOD_MS, sample);
  };
  await bench.deploy(services);
  sample();
  const replicas = () => replicasOf(stored().spec);
  /** Changes the load, and resolves with the count `seconds` later. */
  const after = async (seconds: number, change: Partial<typeof load> = {}) => {
    Object.assign(load, change);
    await plane.run(seconds * 1_000);
    return replicas();
  };
  return { bench, plane, stored, tasks, replicas, after, hold: () => report('n1', { held: 1 }) };
}
