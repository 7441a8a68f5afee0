/** The leader's CPU time for the samples of 1,000 autoscaled services under load, against 100. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { SAMPLE_PERIOD_MS } from '../../common/workloads/samples/period.ts';
import { validReport } from '../../manager/nodes/dispatcher/samples/validate.ts';
import { Autoscaler } from '../../manager/workloads/autoscale/controller.ts';
import { CanaryController } from '../../manager/workloads/canary/controller.ts';
import { HistoryRecorder } from '../../manager/workloads/samples/history/recorder.ts';
import { SampleFeed } from '../../manager/workloads/samples/sample-feed.ts';
import { Task } from '../../proto/gen/swarm/objects.ts';
import { SampleReport } from '../../proto/gen/swarm/samples.ts';
import { NodeRole, TaskState } from '../../proto/gen/swarm/types.ts';
import { runnerOf } from '../support/run-controller.ts';
import { VirtualClock } from '../support/virtual-clock.ts';
import { addNode, controlBench, serviceSpec } from '../unit/manager/control-fixture.ts';
import { labelsOf } from '../unit/manager/workloads/autoscale/fixture.ts';
import { Lab } from './support/lab.ts';
import { daemonPid } from './support/lab-swarm.ts';
import { cpuMs } from './support/processes.ts';
import { print } from './support/report.ts';

const ROUNDS = 9;
const [SETTLE_MS, IDLE_WINDOW_MS] = [25_000, 15_000];
const ROUND_MS = 60_000;
const [SMALL, LARGE] = [100, 1_000];
const NODES = ['n1', 'n2', 'n3'];
const POLICY = 'min=0,max=10,cpu=70,rps=50,concurrency=10';

const idleMs = await idleLeaderMs();
const [small, large] = [await clustersOf(SMALL), await clustersOf(LARGE)];
const rounds: [small: number, large: number][] = [];
for (let round = 0; round <= ROUNDS; round++) rounds.push([await small(), await large()]);
// The first round warms up.
rounds.shift();
const cost = { unit: 'ms', better: 'lower' } as const;
print('CPU time of the leader per second', [
  {
    name: 'swarm-ts',
    figures: [
      { ...cost, what: 'at rest', samples: [idleMs] },
      { ...cost, what: `added by ${SMALL} services`, samples: rounds.map(([ms]) => ms) },
      { ...cost, what: `added by ${LARGE} services`, samples: rounds.map(([, ms]) => ms) },
      {
        what: `added, ${LARGE} against ${SMALL}`,
        unit: 'ratio',
        better: 'lower',
        samples: rounds.map(([few, many]) => many / few),
      },
      {
        what: `at rest plus added, ${LARGE} against ${SMALL}`,
        unit: 'ratio',
        better: 'lower',
        target: '≤ 10',
        samples: rounds.map(([few, many]) => (idleMs + many) / (idleMs + few)),
      },
    ],
  },
]);

/** The CPU time per second of a real leader of three managers, without services. */
async function idleLeaderMs(): Promise<number> {
  const lab = await Lab.up({ managers: NODES.length, workers: 0 });
  try {
    const pid = daemonPid(await lab.leader(lab.manager));
    await sleep(SETTLE_MS);
    const before = cpuMs(pid);
    await sleep(IDLE_WINDOW_MS);
    return (1_000 * (cpuMs(pid) - before)) / IDLE_WINDOW_MS;
  } finally {
    await lab.down();
  }
}

/**
 * Returns the function that measures a round. As many clusters as hold `LARGE` services take turns, so
 * that both sizes pay for garbage collection, and for CPU caches that are cold after each period.
 */
async function clustersOf(services: number): Promise<() => Promise<number>> {
  const periods = await Promise.all(
    Array.from({ length: LARGE / services }, () => leaderOf(services)),
  );
  return async () => {
    const before = process.cpuUsage();
    for (let ms = 0; ms < ROUND_MS; ms += SAMPLE_PERIOD_MS)
      for (const period of periods) await period();
    const { user, system } = process.cpuUsage(before);
    return (user + system) / ROUND_MS / periods.length;
  };
}

/** Returns the function that runs one sample period. Each service has a task on each node. */
async function leaderOf(services: number): Promise<() => Promise<void>> {
  const bench = await controlBench();
  const { store, control, context } = bench;
  const tasks: Task[] = [];
  for (let index = 0; index < services; index++) {
    const annotations = { name: `s${index}`, labels: labelsOf(POLICY, `s${index}`) };
    const mode = { $case: 'replicated', replicated: { replicas: NODES.length } } as const;
    const { service } = await control.createService({
      spec: serviceSpec('', { annotations, mode }),
    });
    const { id: serviceId, spec, specVersion, endpoint } = service!;
    const state = TaskState.RUNNING;
    for (const [at, nodeId] of NODES.entries()) {
      const init = { id: `${serviceId}${at}`, serviceId, nodeId, slot: at + 1, specVersion };
      tasks.push({
        ...Task.fromPartial({ ...init, desiredState: state, status: { state } }),
        spec: spec?.task,
        endpoint,
      });
    }
  }
  for (const id of NODES) await addNode(bench, id, NodeRole.WORKER);
  await store.batch(tasks, (tx, task) => tx.create('task', task));
  const world = {
    store,
    random: context.random,
    clock: new VirtualClock(),
    samples: new SampleFeed(),
  };
  await runnerOf(Autoscaler, world).start();
  await runnerOf(CanaryController, world).start();
  await runnerOf(HistoryRecorder, world).start();
  const reports = NODES.map((id) => ({
    id,
    bytes: reportOf(tasks.filter(({ nodeId }) => nodeId === id)),
  }));
  const index = store.appliedIndex;
  return async () => {
    for (const { id, bytes } of reports)
      world.samples.reports.emit(
        id,
        store.view((tx) => validReport(tx, id, SampleReport.decode(bytes))),
      );
    world.samples.demands.clear();
    await world.clock.advance(SAMPLE_PERIOD_MS);
    assert.equal(world.samples.demands.size, services, 'a service was not evaluated');
    assert.equal(store.appliedIndex, index, 'samples caused a write');
  };
}

function reportOf(tasks: readonly Task[]): Uint8Array {
  const stable = { requests: 90, errors: 1, latency: [0, 0, 0, 0, 5, 40, 30, 10, 5] };
  const report = SampleReport.fromPartial({
    durationMs: SAMPLE_PERIOD_MS,
    coversTraffic: true,
    traffic: tasks.map(({ serviceId }) => ({ serviceId, stable, concurrency: 4, open: 4 })),
    tasks: tasks.map(({ id, serviceId }) => ({
      serviceId,
      taskId: id,
      cpuCores: 0.6,
      hasDirectTraffic: false,
    })),
  });
  return SampleReport.encode(report).finish();
}
