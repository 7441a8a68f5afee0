import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routeConfigOf } from '../../../../../manager/model/routes/config.ts';
import { validReport } from '../../../../../manager/nodes/dispatcher/samples/validate.ts';
import { Service } from '../../../../../proto/gen/swarm/objects.ts';
import { RouteConfig } from '../../../../../proto/gen/swarm/routes.ts';
import { SampleReport } from '../../../../../proto/gen/swarm/samples.ts';
import { harness } from './harness.ts';
import { node, task } from './objects.ts';

type Fields = Parameters<typeof SampleReport.fromPartial>[0];

async function setUp() {
  const world = await harness([node('entry'), node('inner')]);
  await world.put({
    tasks: [task('t1', 'entry'), task('t2', 'inner'), task('t3', 'entry', { serviceId: 'plain' })],
  });
  await world.store.update((tx) => {
    const specs = {
      service: { routing: {}, canary: {} },
      plain: { routing: {} },
      unrouted: { autoscale: {} },
    };
    for (const [id, spec] of Object.entries(specs))
      tx.create(
        'service',
        Service.fromPartial({ id, spec: { ...spec, annotations: { name: id } } }),
      );
    tx.create(
      'routeConfig',
      RouteConfig.fromPartial({ ...routeConfigOf(tx), spec: { constraints: ['node.id==entry'] } }),
    );
  });
  return (nodeId: string, fields: Fields) =>
    world.store.view((tx) =>
      validReport(
        tx,
        nodeId,
        SampleReport.fromPartial({ durationMs: 2000, coversTraffic: true, ...fields }),
      ),
    );
}

test('a node reports only its own tasks of sampled services', async () => {
  const validate = await setUp();
  const tasks = [
    ...['t1', 't2', 'removed'].map((taskId) => ({ taskId, serviceId: 'service' })),
    { taskId: 't3', serviceId: 'plain' },
  ];
  assert.deepEqual(
    validate('entry', { tasks }).tasks.map(({ taskId }) => taskId),
    ['t1'],
  );
  assert.deepEqual(
    validate('entry', { tasks: [{ taskId: 't3', serviceId: 'service' }] }).tasks,
    [],
  );
});

test('only entry nodes report traffic, and only of sampled routes', async () => {
  const validate = await setUp();
  const traffic = ['service', 'plain', 'unrouted', 'removed'].map((serviceId) => ({
    serviceId,
    stable: { requests: 2, errors: 3 },
  }));
  assert.deepEqual(
    validate('entry', { traffic }).traffic.map(({ serviceId, stable }) => [
      serviceId,
      stable?.errors,
    ]),
    [['service', 2]],
  );
  const inner = validate('inner', { traffic });
  assert.deepEqual([inner.coversTraffic, inner.traffic], [false, []]);
});

test('a malformed sample report is refused', async () => {
  const validate = await setUp();
  const cases: [Fields, RegExp][] = [
    [{ durationMs: 0 }, /duration/],
    [{ durationMs: 30_001 }, /duration/],
    [{ tasks: [{}, {}] }, /task twice/],
    [{ traffic: [{}, {}] }, /service twice/],
    [{ tasks: Array(10_001).fill({}) }, /over the limit/],
    [{ traffic: Array(5_001).fill({}) }, /over the limit/],
    [{ traffic: [{ canaryId: 'two words' }] }, /canary ID/],
    [{ traffic: [{ canary: { latency: Array(34).fill(0) } }] }, /buckets/],
  ];
  for (const value of [Number.NaN, Number.POSITIVE_INFINITY, -1]) {
    cases.push(
      [{ tasks: [{ cpuCores: value }] }, /cpu_cores/],
      [{ traffic: [{ concurrency: value }] }, /concurrency/],
    );
  }
  for (const [fields, message] of cases) assert.throws(() => validate('entry', fields), message);
});

test('a sample report needs a session', async () => {
  const { dispatcher } = await harness([node('n1')]);
  await dispatcher.start();
  const request = { sessionId: 'old', report: SampleReport.fromPartial({ durationMs: 1 }) };
  assert.throws(
    () => dispatcher.reportSamples({ nodeId: 'n1', addr: '' }, request),
    /not registered/,
  );
  await dispatcher.stop();
});
