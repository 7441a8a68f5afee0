import assert from 'node:assert/strict';
import { test } from 'node:test';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import { featuresOf } from '../../../../manager/admission/features.ts';
import { reservationsIn } from '../../../../manager/model/specs/sidecars.ts';
import { taskUse } from '../../../../manager/model/stack-limits/use.ts';
import { mayBeRunning } from '../../../../manager/model/tasks/tasks.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { StackBench } from './bench.ts';
import { type ServiceInit, service } from './models.ts';

function withDb(key: string, task: ServiceInit['task'] = {}) {
  const items = [{ name: 'db', container: { image: 'db' }, resources: task.resources }];
  return service(key, { task: { ...task, sidecars: { items } } });
}

test('a container never runs twice while it changes between service and sidecar', async (t) => {
  const bench = await StackBench.start(t);
  const { store } = bench.plane;
  let most = 0;
  store.subscribe(() => {
    const tasks = store.view((tx) => [...tx.all('task')]).filter(mayBeRunning);
    const holders = tasks.filter(({ spec }) =>
      containersIn(spec).some(({ image }) => image === 'db'),
    );
    most = Math.max(most, new Set(holders.map(({ serviceId }) => serviceId)).size);
  });
  for (const services of [
    [service('a'), service('b'), service('db')],
    [withDb('a'), service('b')],
    [service('a'), withDb('b')],
    [service('a'), service('b', { needs: { db: 'started' } }), service('db')],
  ]) {
    await bench.deploy(services);
    assert.match(await bench.state(), /^deployed/);
    assert.equal(bench.names('service').length, services.length);
  }
  await bench.rollback();
  assert.deepEqual(bench.names('service'), ['app_a', 'app_b']);
  assert.equal(most, 1);
  await assert.rejects(
    bench.submit([withDb('a'), service('db')]),
    /"app_db" is given more than once/,
  );
});

test('sidecars count for reservations, stack limits and the feature level', () => {
  const { spec } = withDb('a', {
    resources: { limits: { memoryBytes: 8 }, reservations: { memoryBytes: 5 } },
  });
  assert.equal(reservationsIn(spec?.task)?.memoryBytes, 10);
  const { replicas, memoryBytes } = taskUse(spec?.task);
  assert.deepEqual([replicas, memoryBytes], [1, 16]);
  const features = featuresOf('service', Service.fromPartial({ spec }));
  assert.deepEqual(
    features.map(({ level, scope }) => [level, scope]),
    [[3, 'nodes']],
  );
});
