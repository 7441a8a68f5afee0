import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BackupRun_Phase as Phase } from '../../../../../proto/gen/swarm/backups.ts';
import { Retention, ScheduleStatus } from '../../../../../proto/gen/swarm/protection.ts';
import { originOf } from '../../policy/fixture.ts';
import { backupBench, MINUTE } from './backup-bench.ts';

/** Two backups of `data` and `wal`. */
async function benchWithBackups(t: TestContext) {
  const bench = await backupBench(t);
  await bench.protect({});
  for (const _ of [1, 2]) {
    await bench.backUp();
    await bench.run(MINUTE);
  }
  const [old = '', newest = ''] = bench.executor.backups
    .filter(({ volume }) => volume === 'data')
    .map(({ id }) => id);
  return Object.assign(bench, { old, newest });
}

test('a removal expires only what it names, and dismisses the kept backups', async (t) => {
  const bench = await benchWithBackups(t);
  const { old, newest, store } = bench;
  const entry = (backupId: string, lineage?: object) => ({
    volume: 'data',
    backupId,
    version: { dataId: 'data', lineage },
  });
  const backups = ScheduleStatus.fromPartial({
    target: 'nas',
    last: entry(newest, { snapshots: 2 }),
    kept: [entry(old, { snapshots: 1 }), entry('lost-by-the-target'), entry('other')],
  });
  await bench.settled(
    store.update((tx) => tx.update('protection', { ...tx.get('protection', 'data')!, backups })),
  );
  await assert.rejects(bench.removeBackups([old, newest]), /is the newest of volume data/);
  await assert.rejects(bench.removeBackups([old.replace(/-data$/, '')]), /ambiguous/);
  await assert.rejects(bench.removeBackups(['typo']), /nas has no backup typo/);
  await assert.rejects(bench.removeBackups(['']), /requires backup IDs/);
  const run = await bench.removeBackups([old.slice(0, -1), newest, 'lost'], true);
  await bench.run();
  assert.equal(run().phase, Phase.COMPLETED);
  assert.match(run().warnings.join(), /of wal is from the same snapshot/);
  assert.deepEqual(
    bench.executor
      .callsOf('expire')
      .map(({ expiry }) => [expiry?.volumes, expiry?.keep, expiry?.named]),
    [[['data'], Retention.fromPartial({}), [old, newest, 'lost-by-the-target']]],
  );
  const status = store.view((tx) => tx.get('protection', 'data')?.backups);
  assert.deepEqual(
    [status?.last, status?.kept, status?.dismissed],
    [undefined, backups.kept.slice(2), backups.kept.slice(0, 1)],
  );
});

test('a removal has its target to itself, also after a failover', async (t) => {
  const bench = await benchWithBackups(t);
  const [uploaded, removed] = [bench.executor.block('backUp'), bench.executor.block('expire')];
  await bench.backUp();
  const removal = await bench.removeBackups([bench.old]);
  await bench.run();
  assert.equal(removal().phase, Phase.QUEUED);
  uploaded();
  await bench.run(MINUTE / 6);
  const backup = await bench.backUp();
  await bench.failOver();
  assert.deepEqual([removal().phase, backup().phase], [Phase.TRANSFERRING, Phase.QUEUED]);
  await assert.rejects(bench.cancel(removal()), /may have removed/);
  removed();
  await bench.run(MINUTE / 6);
  assert.deepEqual([removal().phase, backup().phase], [Phase.COMPLETED, Phase.COMPLETED]);
});

test('a backup is not restored and removed at once', async (t) => {
  const bench = await benchWithBackups(t);
  bench.executor.block('stage');
  const restore = await bench.restore({ backupId: bench.old });
  await assert.rejects(bench.removeBackups([bench.old]), /is being restored/);
  await bench.cancel(restore());
  bench.executor.block('expire');
  await bench.removeBackups([bench.old]);
  await assert.rejects(bench.restore({ backupId: bench.old }), /is being removed/);
});

test("a deployer removes only its own stack's backups", async (t) => {
  const bench = await benchWithBackups(t);
  for (const stack of ['a', 'b']) {
    await bench.addVolume(`${stack}_db`, { stack });
    await bench.backUp(`${stack}_db`);
    await bench.run(MINUTE);
  }
  const [own = '', foreign = ''] = bench.executor.backups.slice(-2).map(({ id }) => id);
  const deployer = originOf('deployer', 'a');
  await assert.rejects(bench.removeBackups([foreign], true, deployer), /has no backup/);
  await assert.rejects(bench.removeBackups([bench.old], true, deployer), /has no backup/);
  await assert.rejects(bench.removeBackups([own], true, originOf('operator', 'a')), {
    code: 'SWM_PERMISSION_DENIED',
  });
  const run = await bench.removeBackups([own], true, deployer);
  await bench.run();
  assert.deepEqual([run().phase, run().stack], [Phase.COMPLETED, 'a']);
});
