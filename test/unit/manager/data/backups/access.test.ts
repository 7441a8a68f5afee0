import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../../common/api/access/roles.ts';
import { encodeCaller } from '../../../../../manager/admission/origin.ts';
import { maySeeBackup, maySeeRun } from '../../../../../manager/data/backups/access.ts';
import { removableVolume } from '../../../../../manager/data/records/stack-volumes.ts';
import { setVolumeOwner } from '../../../../../manager/model/volumes/ownership.ts';
import { BackupRun_Phase as Phase } from '../../../../../proto/gen/swarm/backups.ts';
import { RequestOrigin } from '../../../../../proto/gen/swarm/origin.ts';
import { backupBench, targetSpec } from './backup-bench.ts';

const DEPLOYER: Caller = { Name: 'ci', Role: 'deployer', Via: 'token', Stacks: ['shop'] };
const ci = RequestOrigin.fromPartial({ caller: encodeCaller(DEPLOYER) });
const DENIED = { code: 'SWM_PERMISSION_DENIED' };

test("a deployer backs up, restores and sees only its own stack's volumes", async (t) => {
  const bench = await backupBench(t);
  await bench.addVolume('shop_db', { stack: 'shop' });
  const [own, foreign] = [await bench.backUp('shop_db', ci), await bench.backUp()];
  for (const newName of ['', 'shop_copy'])
    assert.equal(
      (await bench.restore({ volume: 'shop_db', newName }, ci))().phase,
      Phase.COMPLETED,
    );
  assert.equal(bench.claim('a/shop_copy')?.stamp?.origin?.stack, 'shop');
  const operator = RequestOrigin.fromPartial({
    caller: encodeCaller({ ...DEPLOYER, Role: 'operator' }),
  });
  for (const refused of [
    () => bench.backUp('data', ci),
    () => bench.backUp('', ci),
    () => bench.backUp('shop_db', operator),
    () => bench.restore({ volume: 'shop_db' }, operator),
    () => bench.restore({ volume: 'shop_db', newName: 'blog_db' }, ci),
    () => bench.cancel(foreign(), ci),
    () => bench.api.startVerify({ target: '', readsData: false }, ci),
    () => bench.api.createBackupTarget({ spec: targetSpec('mine') }, ci),
  ])
    await assert.rejects(refused(), DENIED);
  await assert.rejects(bench.restore({ newName: 'shop_new' }, ci), /no backup of volume data/);
  assert.deepEqual(
    [own, foreign].map((run) => maySeeRun(DEPLOYER, run())),
    [true, false],
  );
  const backup = bench.executor.backups[0] ?? assert.fail();
  const visible = (clusterId: string) =>
    bench.store.view((tx) => maySeeBackup(tx, DEPLOYER, { ...backup, clusterId }));
  assert.deepEqual([backup.clusterId, 'other'].map(visible), [true, false]);
});

test('every member of a group is judged', async (t) => {
  const bench = await backupBench(t);
  await bench.store.update((tx) => setVolumeOwner(tx, 'data', 'shop'));
  await assert.rejects(bench.backUp('data', ci), /may not back up volume wal/);
  await bench.backUp();
  await assert.rejects(bench.restore({}, ci), /may not restore a backup of volume wal/);
});

test('a handover during the listing or the download stops the restore', async (t) => {
  const bench = await backupBench(t);
  const handOver = (stack: string) =>
    bench.store.update((tx) => setVolumeOwner(tx, 'shop_db', stack));
  await bench.addVolume('shop_db', { stack: 'shop' });
  await bench.backUp('shop_db', ci);
  bench.executor.steps = { list: () => handOver('blog') };
  await assert.rejects(bench.restore({ volume: 'shop_db' }, ci), DENIED);
  await handOver('shop');
  bench.executor.steps = { stage: () => handOver('blog') };
  assert.match((await bench.restore({ volume: 'shop_db' }, ci))().error, /another owner/);
  assert.match(
    (await bench.restore({ volume: 'shop_db' }))().warnings.join(),
    /shop.*, but volume shop_db .*blog/,
  );
});

test("a copy under a new name is its restorer's, and does not go with a stack", async (t) => {
  const bench = await backupBench(t);
  await bench.addVolume('shop_db', { stack: 'shop' });
  await bench.backUp('shop_db');
  const caller = encodeCaller({ ...DEPLOYER, Stacks: ['shop', 'shop_stage'] });
  await bench.restore({ volume: 'shop_db', newName: 'shop_stage_db' }, { ...ci, caller });
  await bench.restore({ volume: 'shop_db', newName: 'shop_old' });
  const remove = (stack: string, name: string) => () =>
    bench.store.view((tx) => removableVolume(tx, stack, name));
  assert.throws(remove('shop', 'shop_old'), /does not own it/);
  assert.throws(remove('shop', 'shop_stage_db'), /does not own it/);
  assert.throws(remove('shop_stage', 'shop_stage_db'), /no deploy has passed it/);
});
