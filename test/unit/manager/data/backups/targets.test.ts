import assert from 'node:assert/strict';
import { test } from 'node:test';
import { targetNamed } from '../../../../../manager/data/backups/targets/calls.ts';
import { leaderControl } from '../../../../../manager/server/operations.ts';
import {
  BackupRun_Phase as Phase,
  UpdateBackupTargetRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import { backupBench, HOUR, MINUTE, PASSWORD, targetSpec } from './backup-bench.ts';

const S3 = {
  address: 's3:https://s3.test/bucket',
  credentials: { accessKeyId: 'canary-id', secretAccessKey: 'canary-key' },
};

test('an invalid target is refused before restic runs', async (t) => {
  const { api, executor } = await backupBench(t);
  for (const [init, error] of [
    [{ password: ' ' }, /requires a password/],
    [{ password: 'a\nb' }, /line break/],
    [{ address: S3.address }, /requires its access key ID/],
    [{ address: 'sftp:u@host.test:/x', credentials: { sshKey: 'k' } }, /requires its host key/],
    [{ credentials: S3.credentials }, /applies only to an S3 target/],
    [{ cluster: { schedule: 'nightly' } }, /invalid schedule/],
    [{ address: '/mnt/nas/' }, /already backup target nas/],
    [{ address: '/mnt/nas/cluster' }, /overlaps/],
    [{ annotations: { name: 'NAS' } }, /already exists/],
  ] as const)
    await assert.rejects(api.createBackupTarget({ spec: targetSpec('other', init) }), error);
  assert.equal(executor.callsOf('prepare').length, 1);
});

test('targets are initialized one at a time, and a repeated request adds one', async (t) => {
  const bench = await backupBench(t);
  const release = bench.executor.block('prepare');
  const retried = leaderControl({
    ...bench.backupContext,
    request: { session: 's', number: 1, settled: 0 },
  });
  const first = retried.createBackupTarget({ spec: targetSpec('one', S3) });
  const second = assert.rejects(
    bench.api.createBackupTarget({ spec: targetSpec('two', S3) }),
    /already backup target one/,
  );
  await bench.run(MINUTE);
  assert.equal(bench.executor.callsOf('prepare').length, 2);
  release();
  await second;
  assert.equal(
    (await retried.createBackupTarget({ spec: targetSpec('one', S3) })).targetId,
    (await first).targetId,
  );
});

test('a silent target times out, and does not block the next', async (t) => {
  const bench = await backupBench(t);
  bench.executor.block('prepare');
  const silent = assert.rejects(
    bench.api.createBackupTarget({ spec: targetSpec('one') }),
    /did not answer within 150 s/,
  );
  await bench.run(3 * MINUTE);
  await silent;
  bench.executor.steps = {};
  await bench.api.createBackupTarget({ spec: targetSpec('one') });
});

test('the nodes that lack a directory are named', async (t) => {
  const bench = await backupBench(t);
  bench.executor.fail('probe', 'no repository', ({ nodeId }) => nodeId === 'a');
  assert.match((await bench.backUp())().error, /node a cannot use target nas: no repository/);
  await bench.down('c');
  const { warnings } = await bench.api.createBackupTarget({ spec: targetSpec('other') });
  assert.match(warnings.join('\n'), /not this repository on a: .*\n.*not be checked on c$/);
});

test('errors quote no credentials, and rejected ones are not stored', async (t) => {
  const bench = await backupBench(t);
  bench.executor.fail('backUp', `bad ${PASSWORD}`);
  assert.equal((await bench.backUp())().error, 'bad [redacted]');
  await bench.api.createBackupTarget({ spec: targetSpec('s3', S3) });
  bench.executor.fail('list', 'bad canary-new');
  const credentials = { ...S3.credentials, secretAccessKey: 'canary-new' };
  await assert.rejects(
    bench.api.updateBackupTarget(
      UpdateBackupTargetRequest.fromPartial({ name: 's3', credentials }),
    ),
    { message: 'bad [redacted]' },
  );
  assert.equal(
    bench.store.view((tx) => targetNamed(tx, 's3'))?.spec?.credentials?.secretAccessKey,
    'canary-key',
  );
});

test('removing a target by force fails its backups, and raises an alert until it is back', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '@hourly' });
  const release = bench.executor.block('backUp');
  const run = await bench.backUp();
  await assert.rejects(
    bench.api.removeBackupTarget({ name: 'nas', force: false }),
    /policy of data, wal/,
  );
  await bench.settled(bench.api.removeBackupTarget({ name: 'nas', force: true }));
  assert.equal(run().phase, Phase.FAILED);
  await bench.run(HOUR);
  assert.deepEqual(await bench.alerts(), ['backup-target-missing data']);
  release();
  await bench.api.createBackupTarget({ spec: targetSpec() });
  assert.deepEqual(await bench.alerts(), []);
});

test('damage that a full verification found stays reported until another succeeds', async (t) => {
  const bench = await backupBench(t);
  bench.executor.fail('verify', 'a pack is damaged');
  await bench.verify(true);
  bench.executor.steps = {};
  await bench.verify();
  assert.deepEqual(await bench.alerts(), ['backup-verify-failed nas']);
  assert.match(await bench.why(), /verification of target nas failed: a pack is damaged/);
  await bench.verify(true);
  assert.deepEqual(await bench.alerts(), []);
});
