import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../../common/api/access/roles.ts';
import { sleep } from '../../../../../common/async/clock.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { expirySummary } from '../../../../../common/data/backups/text.ts';
import { BACKUP_RUN_LIMITS } from '../../../../../common/limits/backup-runs.ts';
import { namesOf } from '../../../../../manager/data/backups/records.ts';
import { isUnfinished } from '../../../../../manager/model/volumes/restores.ts';
import {
  BackupRun,
  BackupRun_Phase as Phase,
  UpdateBackupTargetRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import { Retention } from '../../../../../proto/gen/swarm/protection.ts';
import { backupRunToApi } from '../../../../../swarmd/api/convert/data/backups.ts';
import { backupBench, HOUR, MINUTE, targetSpec } from './backup-bench.ts';

test('a group gets one backup per instant, and one after any downtime', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '@hourly' });
  await bench.run(HOUR);
  await bench.failOver();
  assert.deepEqual(bench.runs().map(namesOf), [['data', 'wal']]);
  await bench.failOver(10 * HOUR);
  await bench.run(30 * MINUTE);
  assert.deepEqual(
    bench.runs().map(({ phase }) => phase),
    [Phase.COMPLETED, Phase.COMPLETED],
  );
  assert.equal(await bench.why(), '');
});

test("the cluster's state has its own schedule, retention and alert", async (t) => {
  const bench = await backupBench(t);
  const cluster = { schedule: '@hourly', keep: { last: 2 } };
  await bench.api.updateBackupTarget(
    UpdateBackupTargetRequest.fromPartial({ name: 'nas', cluster }),
  );
  bench.executor.fail('archive', 'disk full');
  await bench.run(HOUR);
  assert.deepEqual(await bench.alerts(), ['backup-failed nas']);
  bench.executor.steps = {};
  await bench.run(MINUTE);
  assert.deepEqual(await bench.alerts(), []);
  assert.deepEqual(
    bench.executor.callsOf('expire').map(({ expiry }) => [expiry?.volumes, expiry?.keep.last]),
    [[[], 2]],
  );
});

test('a failing backup is retried three times per instant, and expires nothing', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '0 */2 * * *', keep: { last: 1 } });
  bench.executor.fail('backUp', 'wrong password');
  await bench.run(2 * HOUR + 2 * MINUTE);
  await bench.failOver();
  await bench.run(110 * MINUTE);
  assert.equal(bench.runs().length, 4);
  await bench.run(HOUR);
  assert.deepEqual([bench.runs().length, bench.executor.callsOf('expire')], [8, []]);
  assert.deepEqual(await bench.alerts(), ['backup-failed data']);
  assert.equal(
    await bench.why(),
    'backup-failed: the backup of volume data, wal to nas failed: wrong password',
  );
});

test('a missing or replaced volume is not backed up: the backup is missed, and caught up', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '*/10 * * * *' });
  await bench.send('a', { volumes: [{ name: 'wal' }] });
  await bench.run(16 * MINUTE);
  assert.deepEqual(await bench.alerts(), ['backup-missed data']);
  await bench.report('a', { id: 'other' }, 'wal');
  await assert.rejects(bench.backUp(), /replaced by other data/);
  assert.deepEqual(bench.runs(), []);
  await bench.addVolume('wal', { service: 'db' });
  assert.deepEqual([await bench.alerts(), bench.runs().length], [[], 1]);
});

test('a slow backup is not overlapped and writes little, and a silent one fails', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '* * * * *' });
  bench.executor.block('backUp');
  const run = await bench.backUp();
  const before = bench.store.appliedIndex;
  for (let bytes = 1; bytes <= 400; bytes++) {
    bench.executor.callsOf('backUp')[0]?.onProgress?.({ step: 'transfer', bytes, totalBytes: 400 });
    await bench.run(500);
  }
  assert.deepEqual([bench.runs().length, run().phase], [1, Phase.TRANSFERRING]);
  assert.ok(run().bytes > 350 && bench.store.appliedIndex - before < 60);
  await bench.run(2 * MINUTE);
  assert.match(run().error, /no progress for 120 s/);
});

for (const step of ['backUp', 'expire', 'verify', 'archive'] as const) {
  test(`a new leader repeats ${step}, and no earlier step`, async (t) => {
    const bench = await backupBench(t);
    await bench.protect({ keep: { last: 1 } });
    bench.executor.block(step);
    const run = await (step === 'verify'
      ? bench.verify()
      : bench.backUp(step === 'archive' ? '' : 'data'));
    bench.executor.steps = {};
    await bench.failOver();
    assert.deepEqual(
      [run().phase, run().epoch, bench.executor.callsOf(step).length],
      [Phase.COMPLETED, 2, 2],
    );
    assert.ok(bench.executor.backups.length <= 2);
  });
}

test('four backups run at a time, and exclusive work runs alone', async (t) => {
  const bench = await backupBench(t);
  const volumes = ['v1', 'v2', 'v3', 'v4', 'v5', 'v6'];
  for (const name of volumes) await bench.addVolume(name);
  await bench.protect({ keep: { last: 1 } }, volumes);
  const running: string[] = [];
  const seen = new Set<string>();
  for (const step of ['backUp', 'expire', 'verify'] as const) {
    bench.executor.steps[step] = async () => {
      running.push(step);
      seen.add(running.join());
      await sleep(bench.clock, 10_000);
      running.pop();
    };
  }
  for (const name of volumes) await bench.backUp(name);
  assert.equal((await bench.backUp('v6'))().id, bench.runs()[5]?.id);
  await bench.verify();
  await bench.backUp();
  await bench.run(3 * MINUTE);
  const shared = [1, 2, 3, 4].map((count) => Array(count).fill('backUp').join());
  assert.deepEqual([...seen].sort(), [...shared, 'expire', 'verify']);
  assert.deepEqual(
    [bench.executor.callsOf('expire').length, bench.runs().filter(isUnfinished)],
    [6, []],
  );
});

test('a group keeps what any member keeps, and a failed prune is only a warning', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ keep: { daily: 7 } }, ['data']);
  await bench.protect({}, ['wal']);
  await bench.backUp();
  await bench.protect({ keep: { daily: 2, weekly: 4 } }, ['wal']);
  bench.executor.fail('expire', 'locked');
  const run = await bench.backUp();
  assert.deepEqual(
    bench.executor.callsOf('expire').map(({ expiry }) => expiry?.keep),
    [Retention.fromPartial({ daily: 7, weekly: 4 })],
  );
  assert.deepEqual(
    [run().phase, await bench.alerts()],
    [Phase.COMPLETED, ['backup-prune-failed data']],
  );
});

test('retention spares the backups of a restore, which cannot name one that is expiring', async (t) => {
  const bench = await backupBench(t);
  await bench.backUp();
  await bench.protect({ keep: { last: 1 } });
  const release = bench.executor.block('install');
  await bench.restore({ newName: 'copy' });
  await bench.backUp();
  assert.equal(bench.executor.callsOf('expire').length, 0);
  release();
  await bench.run();
  bench.executor.block('expire');
  await bench.backUp();
  await assert.rejects(
    bench.restore({ backupId: bench.executor.backups[0]?.id }),
    /are being removed/,
  );
  assert.equal((await bench.restore())().phase, Phase.QUEUED);
});

test("the history is bounded, and scheduled runs do not evict a user's", async (t) => {
  const bench = await backupBench(t);
  const run = await bench.backUp();
  await bench.protect({ schedule: '* * * * * *' });
  const old = Array.from({ length: BACKUP_RUN_LIMITS.records.max }, (_, at) =>
    BackupRun.fromPartial({ id: `old-${at}`, phase: Phase.COMPLETED, isScheduled: true }),
  );
  await bench.store.batch(old, (tx, record) => tx.create('backupRun', record));
  await bench.run(3_000);
  assert.deepEqual(
    [bench.runs().length, run().phase],
    [BACKUP_RUN_LIMITS.records.max, Phase.COMPLETED],
  );
});

test('a backup to a damaged target fails, and expires nothing until a verification passes', async (t) => {
  const bench = await backupBench(t);
  const { executor } = bench;
  await bench.protect({ keep: { last: 1 } });
  executor.steps.expire = () => Promise.reject(new SwarmError('SWM_DAMAGED', 'a pack is missing'));
  for (const _ of [1, 2]) assert.match((await bench.backUp())().error, /may not be restorable/);
  assert.equal(executor.callsOf('expire').length, 1);
  executor.steps = {};
  await bench.verify();
  assert.equal((await bench.backUp())().error, '');
});

test('a manual backup is tagged as such, even while a scheduled one is queued', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '* * * * *' });
  const release = bench.executor.block('verify');
  await bench.verify();
  await bench.run(MINUTE);
  await bench.backUp();
  release();
  await bench.backUp('');
  const triggers = bench.executor.calls.flatMap(({ step, trigger }) =>
    trigger ? `${step} ${trigger}` : [],
  );
  assert.deepEqual([...new Set(triggers)].sort(), [
    'archive manual',
    'backUp manual',
    'backUp schedule',
  ]);
});

test('a run names what it expired up to a limit, and a deployer sees only its own', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ keep: { last: 1 } });
  await bench.backUp();
  const { max } = BACKUP_RUN_LIMITS.expired;
  for (let at = 0; at < max + 2; at++)
    bench.executor.expiring.push({ ...bench.executor.backups[0]!, id: `${at}`, stack: `s${at}` });
  const run = await bench.backUp();
  const summary = (caller?: Caller) =>
    expirySummary(bench.store.view((tx) => backupRunToApi(tx, run(), caller)));
  assert.equal(run().expired.length, max);
  assert.equal(summary(), `expired 0, 1, 2 and ${max - 1} more`);
  assert.equal(
    summary({ Name: 'ci', Role: 'deployer', Stacks: ['s7'], Via: 'token' }),
    'expired 7',
  );
});

test('a failure stays while a restore runs', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({});
  await bench.backUp();
  bench.executor.fail('backUp', 'the target is full');
  await bench.backUp();
  bench.executor.block('stage');
  await bench.restore();
  assert.deepEqual(await bench.alerts(), ['backup-failed data']);
});

for (const [schedule, outcome, alerts] of [
  ['@hourly', 'returns', []],
  ['@hourly', 'stays unreachable', ['backup-failed data']],
  ['* 1 * * *', 'stays unreachable', ['backup-failed data']],
  ['@hourly', 'is down', ['backup-missed data']],
] as const) {
  test(`an interrupted backup alerts only if that persists: ${schedule}, its node ${outcome}`, async (t) => {
    const bench = await backupBench(t);
    await bench.protect({ schedule });
    bench.executor.steps.backUp = () =>
      Promise.reject(new SwarmError('SWM_UNAVAILABLE', 'no connection'));
    await bench.run(HOUR + MINUTE);
    assert.deepEqual([bench.runs()[0]?.phase, await bench.alerts()], [Phase.CANCELLED, []]);
    if (outcome === 'returns') bench.executor.steps = {};
    if (outcome === 'is down') await bench.down('a');
    await bench.run(7 * MINUTE);
    assert.deepEqual(
      (await bench.alerts()).filter((one) => one.startsWith('backup')),
      alerts,
    );
    assert.equal(bench.executor.backups.length > 0, outcome === 'returns');
  });
}

test('after a change of target, a restore names the former one, even once it is removed', async (t) => {
  const bench = await backupBench(t);
  await bench.protect({});
  await bench.backUp();
  await bench.api.createBackupTarget({ spec: targetSpec('new') });
  await bench.protect({ target: 'new' });
  t.mock.method(bench.executor, 'list', async ({ address }: { address: string }) =>
    address === '/mnt/nas' ? bench.executor.backups : [],
  );
  await assert.rejects(bench.restore(), {
    hint: /^Target nas has a backup of data .* --target nas/,
  });
  await bench.settled(bench.api.removeBackupTarget({ name: 'nas', force: false }));
  await assert.rejects(bench.restore(), { hint: /^Earlier backups went to target nas/ });
});

test("a backup that fails right after a manager's reboot alerts only if its retry fails", async (t) => {
  const bench = await backupBench(t);
  await bench.protect({ schedule: '@hourly' });
  bench.executor.fail('backUp', 'the database system is starting up');
  await bench.failOver(HOUR);
  assert.deepEqual([bench.runs().length, await bench.alerts()], [1, []]);
  await bench.run(MINUTE);
  assert.deepEqual(await bench.alerts(), ['backup-failed data']);
});
