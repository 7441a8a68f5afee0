import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Caller } from '../../../../../common/api/access/roles.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { previewPromotion } from '../../../../../manager/data/operations/sources/promotion/describe.ts';
import { authorizePromotion } from '../../../../../manager/data/operations/sources/promotion/operations.ts';
import { setVolumeOwner } from '../../../../../manager/model/volumes/ownership.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { hangs } from '../records/move-bench.ts';
import { USED_BY_DB } from '../records/record-bench.ts';
import { standbyBench } from './standby-bench.ts';

const [OWNED_ON_A, OWNED_ON_B] = ['a', 'b'].map((node) => [
  `${node}/data: db.1`,
  `${node}/wal: db.1`,
]);

async function withLostHome(t: TestContext) {
  const bench = await standbyBench(t);
  await bench.protect();
  await bench.down('a');
  return bench;
}

test('it is refused without a copy, with a healthy home, and for an older copy than confirmed', async (t) => {
  const bench = await standbyBench(t);
  await assert.rejects(bench.promote(), /has no standby copy/);
  await bench.protect();
  await assert.rejects(bench.promote(), { message: /is intact on a/, hint: /volume move data/ });
  await bench.down('a');
  const notBefore = new Date(bench.clock.now());
  await assert.rejects(bench.control.promoteVolume({ volume: 'data', notBefore }), /is older/);
  await bench.down('b');
  await assert.rejects(bench.promote(), /on b, which is down/);
});

test('the plan states the group, the loss, and what would keep the tasks from starting', async (t) => {
  const bench = await withLostHome(t);
  await bench.changeNode('b', { spec: { availability: Availability.PAUSE } });
  const now = bench.disks.get('b/wal')!.takenAtMs + 41_500;
  const { Volumes, AgeSeconds, Warnings } = bench.store.view((tx) =>
    previewPromotion(tx, 'wal', now),
  );
  assert.deepEqual([Volumes, AgeSeconds], [['wal', 'data'], 42]);
  assert.match(Warnings.join(), /b is paused/);
});

test('the next leader completes it, and a home that returns meanwhile starts no task', async (t) => {
  const bench = await withLostHome(t);
  bench.faults.promote = hangs;
  await bench.promote();
  await bench.up('a');
  await bench.run(10_000);
  assert.deepEqual(bench.running(), []);
  await assert.rejects(bench.adopt('a'), /is being promoted/);
  bench.faults.promote = undefined;
  await bench.failOver();
  assert.deepEqual(bench.running(), ['db.1@b']);
  assert.deepEqual(bench.states(), ['a stale', 'a stale', 'b current', 'b current']);
});

test('it follows an update that overtakes it', async (t) => {
  const bench = await withLostHome(t);
  bench.faults.promote = () => {
    bench.faults.promote = undefined;
    for (const [key, one] of bench.disks) bench.disks.set(key, { ...one, snapshotId: 'late' });
    throw new SwarmError('SWM_FAILED_PRECONDITION', 'no such snapshot');
  };
  await bench.promote();
  assert.deepEqual(
    [bench.owners(), bench.status()?.promotion?.copy?.snapshotId],
    [OWNED_ON_B, 'late'],
  );
});

test("a node's refusal ends it, and it can be repeated", async (t) => {
  const bench = await withLostHome(t);
  bench.faults.promote = () => Promise.reject(new SwarmError('SWM_CONFLICT', 'volume is in use'));
  await bench.promote();
  assert.deepEqual([bench.status()?.promotion?.error, bench.holds()], ['volume is in use', []]);
  bench.faults.promote = undefined;
  await bench.promote();
  assert.deepEqual(bench.owners(), OWNED_ON_B);
});

for (const isCancelled of [false, true]) {
  test(`one that was ${isCancelled ? 'cancelled' : 'abandoned'} cannot take effect later`, async (t) => {
    const bench = await withLostHome(t);
    bench.faults.promote = hangs;
    await bench.promote();
    const { generation } = bench.status()!.promotion!;
    await bench.down('b');
    assert.match(bench.problems(), /promote --cancel data/);
    if (isCancelled) await bench.control.cancelPromotion({ volume: 'wal' });
    await bench.up('a');
    await bench.up('b');
    await bench.report('b', { ...USED_BY_DB, id: 'data', generation });
    await bench.run(10_000);
    assert.deepEqual([bench.owners(), bench.running()], [OWNED_ON_A, ['db.1@a']]);
  });
}

test('a deployer must own the whole group', async (t) => {
  const { store } = await withLostHome(t);
  const caller: Caller = { Name: 'ann', Role: 'deployer', Stacks: ['shop'], Via: 'socket' };
  const authorize = () =>
    store.view((tx) => authorizePromotion({ tx, caller }, { volume: 'data' }));
  for (const name of ['data', 'wal']) {
    assert.throws(authorize, new RegExp(`may not promote volume ${name}`));
    await store.update((tx) => setVolumeOwner(tx, name, 'shop'));
  }
  authorize();
});

test('the old writer is fenced until its node has stopped it', async (t) => {
  const bench = await withLostHome(t);
  const fenced = () => bench.store.view((tx) => tx.get('node', 'a')?.fencedTasks?.ids);
  await bench.promote();
  assert.deepEqual(fenced(), [bench.tasks().find(({ nodeId }) => nodeId === 'a')?.id]);
  await bench.up('a');
  assert.equal(fenced(), undefined);
});
