import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { updateStandby } from '../../../../../manager/model/volumes/copies/standby.ts';
import { USED_BY_DB } from '../records/record-bench.ts';
import { EVERY_MS, standbyBench } from './standby-bench.ts';

type Bench = Awaited<ReturnType<typeof standbyBench>>;

async function protectedBench(t: TestContext): Promise<Bench> {
  const bench = await standbyBench(t);
  await bench.protect();
  return bench;
}

async function restoreAtHome(bench: Bench): Promise<void> {
  await bench.report('a', { ...USED_BY_DB, id: 'data', generation: 2 });
  await bench.settled(bench.control.claimRestoredVolume({ nodeId: 'a', volume: 'data' }));
}

const loseData = (bench: Bench) => bench.send('a', { volumes: [{ name: 'data' }] });

for (const operation of ['claimRestoredVolume', 'adoptVolume'] as const) {
  for (const nodeId of ['a', 'b', 'c']) {
    test(`${operation} on ${nodeId} keeps the standby copies of lost data`, async (t) => {
      const bench = await protectedBench(t);
      if (nodeId !== 'a') await bench.down('a');
      for (const volume of ['data', 'wal']) {
        await bench.report(nodeId, { id: `new-${volume}` }, volume);
        await bench.settled<unknown>(bench.control[operation]({ nodeId, volume }));
        const { desiredStamp } = bench.store.view((tx) => tx.get('claim', `${nodeId}/${volume}`))!;
        await bench.report(nodeId, { id: `new-${volume}`, ...desiredStamp, ...USED_BY_DB }, volume);
      }
      await bench.run(2 * EVERY_MS);
      assert.deepEqual(
        [bench.kept, bench.disks.size, bench.problems()],
        [['b/data@1', 'b/wal@1'], 2, ''],
      );
    });
  }
}

test('no update, move or end of the policy touches a copy that is yet to be kept', async (t) => {
  const bench = await protectedBench(t);
  bench.faults.keep = () => Promise.reject(new Error('I/O error'));
  await loseData(bench);
  await restoreAtHome(bench);
  await bench.run(EVERY_MS);
  await assert.rejects(bench.move(), /has yet to keep/);
  await bench.unprotect();
  bench.faults.keep = undefined;
  await bench.failOver();
  assert.deepEqual([bench.kept, bench.copies()], [['b/data@1'], '']);
});

for (const dataId of ['data', 'of-a-former-cluster']) {
  test(`a copy with the ID ${dataId} that turns up after the restore is kept`, async (t) => {
    const bench = await protectedBench(t);
    await bench.down('c');
    bench.disks.set('c/data', { ...bench.disks.get('b/data')!, dataId });
    await loseData(bench);
    await restoreAtHome(bench);
    await bench.up('c');
    assert.deepEqual(bench.kept, ['b/data@1', 'c/data@1']);
  });
}

test('nothing is kept if the home returns, or is restored while healthy', async (t) => {
  const bench = await protectedBench(t);
  await bench.down('a');
  await bench.adopt('a');
  await bench.up('a');
  await loseData(bench);
  await bench.report('a', { ...USED_BY_DB, id: 'data' });
  await restoreAtHome(bench);
  assert.deepEqual([bench.kept, bench.disks.get('b/data')?.generation], [[], 2]);
});

test('an earlier restore does not let a recovered store overwrite a newer copy', async (t) => {
  const bench = await protectedBench(t);
  await restoreAtHome(bench);
  bench.disks.set('b/data', { ...bench.disks.get('b/data')!, generation: 5 });
  await bench.failOver(() =>
    bench.store.update((tx) => updateStandby(tx, 'data', { copy: undefined })),
  );
  await bench.run(2 * EVERY_MS);
  assert.equal(bench.disks.get('b/data')?.generation, 5);
  assert.match(bench.problems(), /^standby-promotable/);
});
