import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { AccessKeeper } from '../../../../../manager/data/records/access-keeper.ts';
import { volumesOfStack } from '../../../../../manager/data/records/stack-volumes.ts';
import { PROMOTION_KEPT_MS } from '../../../../../manager/data/standby/bookkeeping.ts';
import { putAccess } from '../../../../../manager/model/volumes/access.ts';
import { VolumeAccess } from '../../../../../proto/gen/swarm/volume_access.ts';
import { Lineage } from '../../../../../proto/gen/swarm/volumes.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { USED_BY_DB } from '../records/record-bench.ts';
import { EVERY_MS, standbyBench } from './standby-bench.ts';

const VOLUMES = ['data', 'wal'];

type Bench = Awaited<ReturnType<typeof stackBench>>;

/** The volumes belong to the stack `app`, and the standby copy of `data` is of snapshot 5. */
async function stackBench(t: TestContext) {
  const bench = await standbyBench(t);
  const { store, clock, control } = bench;
  const keeper = runnerOf(AccessKeeper, { store, clock, logger: silentLogger });
  await keeper.start();
  t.after(() => keeper.stop());
  const reportData = (snapshots: number, lastFull: number, generation = 1) => {
    const lineage = Lineage.fromPartial({ snapshots, lastFull, branches: [{ id: 'b', first: 1 }] });
    return bench.report('a', { ...USED_BY_DB, id: 'data', generation, lineage });
  };
  await reportData(5, 0);
  await bench.protect();
  await store.update((tx) => {
    for (const id of VOLUMES)
      putAccess(
        tx,
        VolumeAccess.fromPartial({
          ...tx.get('volumeAccess', id),
          id,
          stack: 'app',
          coversAllCopies: true,
        }),
      );
  });
  return Object.assign(bench, {
    reportData,
    async removeVolumes() {
      await bench.remove();
      for (const nodeId of ['a', 'b', 'c']) await bench.send(nodeId, { removed: VOLUMES });
    },
    async release(name = 'app') {
      for (const volume of VOLUMES)
        await bench.settled(control.releaseStackVolume({ name, volume }));
    },
    /** What `stack down --volumes` would name. */
    listed(): string[] {
      const steps = store.view((tx) => volumesOfStack(tx, 'app'));
      for (let step = steps.next(); ; step = steps.next())
        if (step.done) return step.value.map(({ name }) => name);
    },
    records: () => store.view((tx) => tx.count('protection') + tx.count('volumeAccess')),
  });
}

const HISTORIES: Record<string, (bench: Bench) => Promise<unknown>> = {
  async 'an adopted loss'(bench) {
    await bench.reportData(5, 5);
    await bench.adopt('a');
  },
  async 'an adopted loss and an update'(bench) {
    await bench.reportData(6, 5);
    await bench.adopt('a');
    await bench.run(EVERY_MS);
  },
  async 'a restore'(bench) {
    await bench.reportData(3, 0, 2);
    await bench.settled(bench.control.claimRestoredVolume({ nodeId: 'a', volume: 'data' }));
  },
  async 'a promotion'(bench) {
    await bench.reportData(5, 5);
    await bench.promote();
  },
};

for (const [history, prepare] of Object.entries(HISTORIES)) {
  test(`removing a volume after ${history} removes its standby copy, also from a node that was down`, async (t) => {
    const bench = await stackBench(t);
    await prepare(bench);
    const { nodeId } = bench.status()?.copy ?? assert.fail();
    await bench.down(nodeId);
    await bench.removeVolumes();
    assert.deepEqual([bench.problems(), bench.listed()], ['', VOLUMES]);
    await bench.up(nodeId);
    await bench.run(2 * PROMOTION_KEPT_MS);
    assert.deepEqual([bench.copies(), bench.listed(), bench.records()], ['', [], 0]);
    // The next update would have kept the full copy too.
    assert.deepEqual(bench.kept, history === 'an adopted loss' ? ['b/data@1'] : []);
  });
}

test("only its stack's removal gives up the standby copy of a loss that no user has accepted", async (t) => {
  const bench = await stackBench(t);
  await bench.reportData(5, 5);
  await bench.removeVolumes();
  await bench.release('other');
  assert.deepEqual([bench.copies(), bench.listed()], ['b/data', ['data']]);
  await bench.release();
  assert.deepEqual([bench.copies(), bench.problems(), bench.records()], ['', '', 0]);
});

test('the alert for a removed volume also says how to give up its standby copy', async (t) => {
  const bench = await stackBench(t);
  await bench.reportData(5, 5);
  await bench.removeVolumes();
  assert.match(bench.problems(), /volume promote data.*volume update --no-standby data/);
  await bench.unprotect();
  assert.deepEqual([bench.copies(), bench.problems()], ['', '']);
});

test('adopting one loss does not accept the next', async (t) => {
  const bench = await stackBench(t);
  await bench.reportData(5, 4);
  await bench.adopt('a');
  await bench.reportData(5, 5);
  await bench.removeVolumes();
  assert.equal(bench.copies(), 'b/data');
});

test("a stack's removal soon deletes a standby copy that an earlier cleanup had to leave", async (t) => {
  const bench = await stackBench(t);
  bench.faults.keep = () => Promise.reject(new Error('I/O error'));
  await bench.report('a', { ...USED_BY_DB, id: 'other' });
  await bench.adopt('a');
  await bench.removeVolumes();
  await bench.release();
  await bench.run(10_000);
  assert.deepEqual([bench.copies(), bench.kept], ['', []]);
});

for (const end of ['removeVolumes', 'unprotect'] as const) {
  test(`${end} keeps the full copy on a former target that is down`, async (t) => {
    const bench = await stackBench(t);
    await bench.down('b');
    await bench.reportData(6, 5);
    await bench.run(4 * EVERY_MS);
    assert.equal(bench.status()?.copy?.nodeId, 'c');
    await bench[end]();
    await bench.up('b');
    assert.deepEqual([bench.copies(), bench.kept], ['', ['b/data@1']]);
  });
}
