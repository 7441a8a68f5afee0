import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StackBench } from './bench.ts';
import { service } from './models.ts';

test('a step runs again only when it, or the tasks of its service, change', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web', { preStart: ['done1'] })]);
  await bench.deploy([service('web', { preStart: ['done1'], replicas: 1, port: 0 })]);
  await bench.deploy([service('web', { preStart: ['done2'] })]);
  await bench.deploy([service('web', { preStart: ['done2'], image: 'web2' })]);
  assert.deepEqual(bench.images, ['done1', 'web', 'done2', 'done2', 'web2']);
  await bench.deploy([service('web', { image: 'web2' })]);
  assert.deepEqual(bench.names('service'), ['app_web']);
});

test('a failed step leaves the service as it is, and the next deploy resumes at that step', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([service('web')]);
  const file = [service('web', { image: 'web2', preStart: ['done', 'crash'] })];
  await bench.deploy(file);
  assert.match(await bench.state(), /^failed 2: service app_web: pre-start step 2 of 2 failed: /);
  assert.deepEqual(await bench.deploy(file), [
    'run app_web-pre-start-2',
    'update app_web (restarts)',
  ]);
  assert.deepEqual(bench.images, ['web', 'done', 'crash', 'crash']);
  assert.equal(bench.image('web'), 'web');
});

test('no step runs twice, however often the leader changes', async (t) => {
  const bench = await StackBench.start(t);
  await bench.submit([service('web', { preStart: ['done1', 'done2'] })]);
  for (const count of [0, 1, 2, 3]) {
    await bench.until(() => bench.started.length >= count);
    await bench.plane.newLeader();
  }
  await bench.settle();
  assert.equal(await bench.state(), 'deployed 1');
  assert.deepEqual(bench.images, ['done1', 'done2', 'web']);
});

test('a step that outlasts its deploy is awaited by the next one, not started again', async (t) => {
  const bench = await StackBench.start(t, 1);
  const file = [service('web', { preStart: ['slow'] })];
  await bench.deploy(file, { options: { timeoutSeconds: 2 } });
  assert.match(await bench.state(), /timed out after 2 s \(pre-start step 1 of 1\)/);
  const task = (await bench.status())?.Services[0]?.FailedTask;
  await bench.submit(file);
  await bench.plane.run(2_000);
  bench.plane.nodes[0]?.engine.exit(task!, 0);
  await bench.settle();
  assert.deepEqual(bench.images, ['slow', 'web']);
});

test('steps and their service use the same copy of a volume', async (t) => {
  const bench = await StackBench.start(t, 3);
  for (const image of ['db1', 'db2', 'db3']) {
    await bench.deploy([service('db', { image, volume: 'data', preStart: ['done'] })]);
  }
  assert.equal(bench.started.length, 6);
  assert.equal(new Set(bench.started.map(({ nodeId }) => nodeId)).size, 1);
  const owners = bench.plane.store
    .view((tx) => [...tx.all('claim')])
    .flatMap((claim) => claim.owners);
  assert.deepEqual(owners, [{ service: 'app_db', slot: 1 }]);
});
