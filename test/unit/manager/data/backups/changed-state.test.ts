import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupRunToApi } from '../../../../../swarmd/api/convert/data/backups.ts';
import { backupBench, targetSpec } from './backup-bench.ts';

test('a changed state is backed up with the volumes, whose run lasts until then', async (t) => {
  const bench = await backupBench(t);
  const states = () => bench.executor.callsOf('archive').map(({ series }) => series);
  await bench.backUp();
  assert.deepEqual(states(), [], 'the target has never taken the state');
  await bench.backUp('');
  await bench.backUp();
  assert.deepEqual(states(), [undefined]);

  await bench.update({ volumes: ['data', 'wal'], dir: '/changed' });
  const release = bench.executor.block('archive');
  const run = await bench.backUp();
  const phase = (of = run) => bench.store.view((tx) => backupRunToApi(tx, of()).Phase);
  assert.equal(phase(), 'transferring');
  release();
  await bench.run();
  await bench.backUp();
  assert.deepEqual([phase(), states()], ['completed', [undefined, 'extra']]);

  await bench.addVolume('new');
  bench.executor.fail('archive', 'disk full');
  assert.equal(phase(await bench.backUp()), 'failed');
});

test("a target with a policy for the state gets it with another target's volumes", async (t) => {
  const bench = await backupBench(t);
  await bench.protect({});
  await bench.api.createBackupTarget({
    spec: targetSpec('far', { cluster: { schedule: '@daily' } }),
  });
  await bench.backUp();
  assert.deepEqual(
    bench
      .runs()
      .filter(({ isExtra }) => isExtra)
      .map(({ target }) => target),
    ['far'],
  );
});
