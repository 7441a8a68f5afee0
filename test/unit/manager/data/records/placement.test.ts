import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slotVolumeName } from '../../../../../common/data/volume-stamp.ts';
import { drainStatus } from '../../../../../manager/index.ts';
import { mustStopFirst } from '../../../../../manager/model/volumes/local-volumes.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { recordBench, USED_BY_DB } from './record-bench.ts';

test('a lone unknown volume is adopted, and several wait for a choice', async (t) => {
  const bench = await recordBench(t);
  await bench.report('c', { id: 'z' }, 'lone');
  await bench.create({ name: 'app', volumes: ['lone'] });
  await bench.report('a');
  await bench.report('b', { id: 'y' });
  await bench.create();
  assert.match(bench.places(), /^app.1@c volume data has several copies, on a, b: .*volume adopt/);
  await bench.adopt('b');
  assert.equal(bench.places(), 'app.1@c db.1@b');
});

test('constraints give a separate copy only to a writer beside another writer', async (t) => {
  const bench = await recordBench(t);
  await bench.create();
  await bench.create({ name: 'reader', node: 'b', readonly: true });
  await bench.create({ name: 'writer', node: 'c' });
  assert.match(bench.places(), /^db.1@a volume data .* writer.1@c$/);
  for (const name of ['db', 'reader', 'writer']) await bench.remove(name);
  await bench.create({ name: 'pg', node: 'b' });
  assert.match(bench.places(), /^volume data /);
});

test('nothing is created empty while a node has not reported', async (t) => {
  const bench = await recordBench(t);
  await bench.changeNode('c', { volumesUnreported: true });
  await bench.down('c');
  await bench.create();
  assert.match(bench.places(), /may be on c, which has not reported its volumes and is down/);
  await bench.settled(bench.store.update((tx) => tx.remove('node', 'c')));
  assert.equal(bench.places(), 'db.1@a');
});

test('the first slot stays pinned when its service is scaled, and then renamed', async (t) => {
  const bench = await recordBench(t);
  await bench.create();
  await bench.report('a', USED_BY_DB);
  await bench.update({ replicas: 2 });
  await bench.down('a');
  assert.match(bench.places(), /^db.2@b volume data is on a, which is down/);
  await bench.remove();
  await bench.create({ name: 'pg', replicas: 2 });
  assert.match(bench.places(), /^pg.2@b volume data is on a, which is down/);
});

test("adopting the first slot's data takes it from another replica", async (t) => {
  const bench = await recordBench(t);
  await bench.create();
  await bench.report('a', USED_BY_DB);
  await bench.update({ replicas: 2 });
  await bench.report('b', { id: 'y', ...USED_BY_DB });
  await bench.adopt('b');
  assert.deepEqual(bench.running(), ['db.1@b', 'db.2@c']);
});

for (const policy of ['', 'pin']) {
  test(`replicas spread with a copy each, under the label "${policy}"`, async (t) => {
    const bench = await recordBench(t);
    await bench.create({ replicas: 3, policy });
    assert.equal(bench.owners().length, 3);
    assert.deepEqual(
      bench.tasks().flatMap((task) => task.volumePlacement?.warnings),
      [],
    );
  });
}

test('the services of a stack share one copy', async (t) => {
  const bench = await recordBench(t);
  await bench.create({ stack: 's' });
  await bench.create({ stack: 's', name: 'web', replicas: 2 });
  assert.equal(bench.places(), 'db.1@a web.1@a web.2@a');
});

for (const [stack, isRemote, expected] of [
  ['s', false, /^bind source \/srv\/db is on a, which is down/],
  ['s', true, /^db.1@b$/],
  ['', false, /^db.1@b$/],
] as const) {
  test(`the node of a bind fails; stack: "${stack}", remote: ${isRemote}`, async (t) => {
    const bench = await recordBench(t);
    await bench.create({ stack, volumes: ['/srv/db/'] });
    await bench.report('a', { isRemote }, '/srv/db');
    assert.equal(mustStopFirst(bench.service()), !isRemote);
    await bench.down('a');
    assert.match(bench.places(), expected);
  });
}

test('a remote volume ties a task to the nodes that have it', async (t) => {
  const bench = await recordBench(t);
  for (const node of ['b', 'c']) await bench.report(node, { id: node, isRemote: true });
  await bench.create();
  await bench.down('b');
  assert.equal(bench.places(), 'db.1@c');
});

test('a reported image volume pins its slot, also after the service is created again', async (t) => {
  const bench = await recordBench(t);
  await bench.create({ stack: 's', volumes: [] });
  const name = slotVolumeName({ service: 'db', slot: 1 }, '/data');
  await bench.report('a', { ...USED_BY_DB, target: '/data' }, name);
  await bench.changeNode('a', { spec: { availability: Availability.PAUSE } });
  await bench.update({ stack: 's', volumes: [], dir: '/v2' });
  assert.match(bench.places(), /is on a, which is paused/);
  await bench.remove();
  await bench.create({ stack: 's', volumes: [] });
  assert.match(bench.places(), /is on a, which is paused/);
});

for (const stamp of [{}, USED_BY_DB]) {
  test(`data blocks a drain without any task; used before: ${stamp === USED_BY_DB}`, async (t) => {
    const bench = await recordBench(t);
    await bench.report('a', stamp);
    await bench.create({ replicas: 0 });
    await bench.control.drainNode({ nodeId: 'a', moveVolumes: false });
    const { Steps } = bench.store.view((tx) => drainStatus(tx, tx.get('node', 'a')!));
    assert.deepEqual(
      Steps.map(({ Message }) => Message),
      ['pinned to this node by volume data'],
    );
  });
}

test('a task that waits for a node names each of its volumes there', async (t) => {
  const bench = await recordBench(t);
  await bench.create({ volumes: ['data', 'wal', 'logs'] });
  await bench.down('a');
  assert.equal(
    bench.places(),
    'volume data is on a, which is down: start the node; the task also needs volume wal, volume logs from there',
  );
});
