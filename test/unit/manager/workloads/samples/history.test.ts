import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { METRICS_LIMITS } from '../../../../../common/limits/metrics.ts';
import { withContainer } from '../../../../../manager/model/specs/specs.ts';
import { serviceMetrics } from '../../../../../manager/workloads/samples/history/operations.ts';
import { HistoryRecorder } from '../../../../../manager/workloads/samples/history/recorder.ts';
import {
  HISTORY_MS,
  Ring,
  STEP_MS,
  STEPS,
} from '../../../../../manager/workloads/samples/history/ring.ts';
import { SampleFeed } from '../../../../../manager/workloads/samples/sample-feed.ts';
import {
  CanaryComparison,
  CanaryPolicy,
  CanaryStatus,
  CanaryStatus_Phase as Phase,
} from '../../../../../proto/gen/swarm/canary.ts';
import { SampleReport } from '../../../../../proto/gen/swarm/samples.ts';
import { ServiceMetricsResponse } from '../../../../../proto/gen/swarm/service_metrics.ts';
import { TaskSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { serviceMetricsToApi } from '../../../../../swarmd/api/convert/services/service-metrics.ts';
import fc from '../../../../support/fast-check.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { routedWorld } from '../../health/findings/route-world.ts';

const serviceId = 'webid';

async function start(t: TestContext) {
  const world = await routedWorld(t, 'shop.test:80,tls=off');
  const { store, clock } = world;
  const samples = new SampleFeed();
  const runner = runnerOf(HistoryRecorder, { store, clock, samples });
  await runner.start();
  t.after(() => runner.stop());
  const plain = store.view((tx) => tx.get('service', serviceId)!.spec!);
  const task = TaskSpec.fromPartial({
    runtime: { $case: 'container', container: { image: 'shop:1' } },
  });
  const spec = { ...plain, task, canary: CanaryPolicy.create() };
  await world.patch('service', serviceId, { spec });
  await clock.advance(STEP_MS);
  const report = (node: string, fields: Parameters<typeof SampleReport.fromPartial>[0] = {}) =>
    samples.reports.emit(
      node,
      SampleReport.fromPartial({ durationMs: 2_000, coversTraffic: true, ...fields }),
    );
  const read = async (omitsSeries = false) => {
    const response = await serviceMetrics({ samples, clock }, { serviceId, omitsSeries });
    const bytes = ServiceMetricsResponse.encode(response).finish();
    return serviceMetricsToApi(serviceId, ServiceMetricsResponse.decode(bytes));
  };
  return { world, store, clock, samples, runner, plain, spec, report, read };
}

test('nodes add up by version, whatever the number of their reports, without a write', async (t) => {
  const { world, store, clock, report, read } = await start(t);
  const taskId = await world.task('web', { canary: { id: 'c' } });
  const { appliedIndex } = store;
  const traffic = [
    { serviceId, stable: { requests: 18, latency: [0, 18] }, canary: { requests: 2, errors: 1 } },
  ];
  const tasks = [
    { serviceId, taskId, cpuCores: 0.3 },
    { serviceId, taskId: 'task1', cpuCores: 1 },
  ];
  for (let i = 0; i < 6; i++) report('a', { traffic, tasks });
  report('b', { traffic });
  await clock.advance(STEP_MS);
  const { Stable, Canary } = (await read()).Series!;
  const last = (series: object) => Object.values(series).map((values) => values.at(-1));
  assert.deepEqual(last(Stable), [18, 0, 1.5, 1.95, 1, 1]);
  assert.deepEqual(last(Canary!), [2, 1, null, null, 0.3, 1]);
  assert.equal(store.appliedIndex, appliedIndex);
});

test('no traffic is 0; no report, and the time before this leader, are gaps', async (t) => {
  const { clock, report, read } = await start(t);
  for (const coversTraffic of [true, false]) {
    report('a', { coversTraffic });
    await clock.advance(STEP_MS);
  }
  const { Stable, Canary } = (await read()).Series!;
  assert.deepEqual(Stable.Requests.slice(-4), [null, null, 0, null]);
  assert.deepEqual(Stable.Replicas.slice(-4), [null, 1, 1, 1]);
  assert.deepEqual([Stable.CPUCores.at(-1), Canary], [null, undefined]);
});

test('releases are marked, up to a limit; a change of the policy is none', async (t) => {
  const { world, spec, read } = await start(t);
  const release = (image: string) =>
    world.patch('service', serviceId, { spec: withContainer(spec, { image }), previousSpec: spec });
  await release('shop:2');
  await world.patch('service', serviceId, {
    canaryStatus: CanaryStatus.create({ phase: Phase.PROMOTED }),
  });
  await release('shop:1');
  await world.patch('service', serviceId, {
    spec: { ...spec, canary: CanaryPolicy.create({ steps: [5] }) },
  });
  assert.deepEqual(
    (await read()).Series?.Releases.map(({ Kind, Image }) => `${Kind} ${Image}`),
    ['update shop:1', 'update shop:2', 'promotion shop:2', 'rollback shop:1'],
  );
  for (let i = 0; i < METRICS_LIMITS.releases.max; i++) await release(`other:${i}`);
  assert.equal((await read()).Series?.Releases.length, METRICS_LIMITS.releases.max);
});

test('the history and the timer end with the policy or the service', async (t) => {
  const { world, store, clock, samples, runner, plain, spec } = await start(t);
  await world.patch('service', serviceId, { spec: plain });
  assert.equal(samples.histories.size, 0);
  await world.patch('service', serviceId, { spec });
  await store.update((tx) => tx.remove('service', serviceId));
  assert.equal(samples.histories.size, 0);
  await clock.advance(STEP_MS);
  const { attempts } = runner.stats();
  await clock.advance(HISTORY_MS);
  assert.equal(runner.stats().attempts, attempts);
});

test('a failed canary stays for an hour after its rollback removed the policy', async (t) => {
  const { world, clock, plain, report, read } = await start(t);
  const canaryStatus = CanaryStatus.create({ phase: Phase.FAILED, endedAt: new Date(clock.now()) });
  await world.patch('service', serviceId, { spec: plain, canaryStatus });
  report('a');
  await clock.advance(STEP_MS);
  assert.equal((await read()).Series?.Stable.Requests.at(-1), null);
  await clock.advance(HISTORY_MS);
  assert.equal((await read()).Series, undefined);
});

test('live figures come without the series, and only from the leader', async (t) => {
  const { clock, samples, read } = await start(t);
  samples.comparisons.set(serviceId, CanaryComparison.create({ share: 10 }));
  samples.demands.set(serviceId, [{ metric: 'rps', value: 9, target: 5, replicas: 2 }]);
  const { Comparison, Demands, Series } = await read(true);
  assert.deepEqual([Comparison?.Share, Demands[0]?.Replicas, Series], [10, 2, undefined]);
  await assert.rejects(serviceMetrics({ clock }, { serviceId, omitsSeries: true }), {
    code: 'SWM_NOT_LEADER',
  });
});

test('a ring never returns a point of an earlier lap', () => {
  const strides = fc.array(fc.integer({ min: 1, max: STEPS + 50 }));
  fc.assert(
    fc.property(strides, fc.nat(STEPS), (all, age) => {
      const [ring, written] = [new Ring(), new Set<number>()];
      let step = 0;
      for (const stride of all) {
        step += stride;
        written.add(step);
        ring.write(step, {
          requests: step,
          errors: 0,
          medianMs: 0,
          p95Ms: 0,
          cpuCores: 0,
          replicas: 0,
        });
      }
      const first = step + 1 + age - STEPS;
      const expected = Array.from({ length: STEPS }, (_, i) =>
        written.has(first + i) ? first + i : NaN,
      );
      assert.deepEqual(ring.read(first).requests, expected);
    }),
  );
});
