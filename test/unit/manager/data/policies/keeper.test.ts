import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slotVolumeName } from '../../../../../common/data/volume-stamp.ts';
import { forgetVolume } from '../../../../../manager/model/volumes/claim-lifecycle.ts';
import { policiesOf } from '../../../../../manager/model/volumes/copies/protection.ts';
import { RemoveStackRequest } from '../../../../../proto/gen/swarm/control.ts';
import { StandbyStatus } from '../../../../../proto/gen/swarm/protection.ts';
import { service } from '../../stacks/models.ts';
import { protectionBench, volume } from './fixture.ts';

const STANDBY = { standby: '1m' };
const db = (settings = {}, key = 'db') =>
  service(key, { mounts: [volume('data', settings), volume('wal')] });

test('a policy covers the pinned volumes that share a slot, transitively', async (t) => {
  const bench = await protectionBench(t);
  await bench.deploy([
    db({ ...STANDBY, backup: 'far', 'snapshot.before': 'echo {{', 'snapshot.max-pause': '9s' }),
    service('shipper', {
      mounts: [volume('wal'), volume('out'), volume('cache', { policy: 'prefer' })],
    }),
    service('other', { volume: 'other' }),
  ]);
  assert.deepEqual(await bench.policies(), ['data 60 far', 'out 60 far', 'wal 60 far']);
  const plan = bench.plan('out');
  assert.ok('request' in plan);
  assert.deepEqual(plan, bench.plan('data'));
  assert.deepEqual(
    { ...plan.request, volumes: plan.request.volumes.map(({ name }) => name) },
    {
      volumes: ['data', 'out', 'wal'],
      maxPauseMs: 9_000,
      hooks: [
        { service: 'app_db', before: ['/bin/sh', '-c', 'echo {{'], after: [], timeoutMs: 300_000 },
      ],
    },
  );
  assert.deepEqual(bench.plan('nope'), { obstacle: 'no node has volume nope', hasData: false });
});

test('changing and rolling back a policy restarts no task, job or pre-start step', async (t) => {
  const bench = await protectionBench(t);
  const stack = (settings = {}) => [
    service('db', { mounts: [volume('data', settings)], preStart: ['done-step'] }),
    service('job', { mounts: [volume('data', settings)], isJob: true, image: 'done' }),
  ];
  await bench.deploy(stack());
  assert.deepEqual(await bench.deploy(stack(STANDBY)), ['update app_db', 'update app_job']);
  await bench.deploy(stack({ standby: '2m' }));
  assert.deepEqual(await bench.policies(), ['data 120']);
  await bench.rollback();
  assert.deepEqual(await bench.policies(), ['data 60']);
  await bench.rollback(1);
  assert.deepEqual(await bench.policies(), ['data 60']);
  await bench.deploy(stack());
  assert.deepEqual(await bench.policies(), []);
  assert.deepEqual(bench.images.sort(), ['db', 'done', 'done-step']);
});

test('templates and anonymous volumes form a group per slot, also after a scale-down', async (t) => {
  const bench = await protectionBench(t);
  const deploy = (replicas: number, standby: string) => {
    const mounts = [
      volume('d{{.Task.Slot}}', { standby }, { target: '/d' }),
      volume('', { backup: 'far' }, { target: '/anon' }),
    ];
    return bench.deploy([service('db', { replicas, mounts })]);
  };
  const anonymous = [1, 2].map((slot) => slotVolumeName({ service: 'app_db', slot }, '/anon'));
  const all = (seconds: number) =>
    [...anonymous, 'd1', 'd2'].map((name) => `${name} ${seconds} far`);
  await deploy(2, '1m');
  assert.deepEqual(await bench.policies(), all(60));
  await deploy(1, '2m');
  assert.deepEqual(await bench.policies(), all(120));
});

test('no policy lapses during a rename, a failed deploy or a removal of the stack', async (t) => {
  const bench = await protectionBench(t);
  await bench.deploy([db(STANDBY)]);
  await bench.policies();
  const lapsed: string[] = [];
  bench.store.subscribe(({ changes }) => {
    for (const { kind, type, object } of changes)
      if (kind === 'protection' && (type === 'remove' || !policiesOf(object).standby))
        lapsed.push(object.id);
  });
  await bench.deploy([db(STANDBY, 'pg')], { prune: true });
  await bench.deploy([db({}, 'pg'), service('crash')], { rollbackOnFailure: true });
  await bench.plane.during(
    bench.plane.control.removeStack(RemoveStackRequest.fromPartial({ name: 'app' })),
  );
  await bench.settle();
  assert.deepEqual([await bench.policies(), lapsed], [['data 60', 'wal 60'], []]);

  await bench.store.update((tx) => forgetVolume(tx, tx.find('claim', { volume: 'wal' })[0]!));
  assert.deepEqual(await bench.policies(), ['data 60']);
  await bench.assign('data', {}, 'standby');
  assert.deepEqual(await bench.policies(), []);
});

test('a record outlives its policy until the standby copy is gone', async (t) => {
  const bench = await protectionBench(t);
  const setStatus = (standby?: StandbyStatus) =>
    bench.store.update((tx) =>
      tx.update('protection', { ...tx.get('protection', 'data')!, standby }),
    );
  await bench.deploy([db(STANDBY)]);
  await setStatus(StandbyStatus.fromPartial({ copy: { nodeId: 'n2' } }));
  await bench.deploy([db()]);
  assert.deepEqual(await bench.policies(), ['data']);
  await setStatus();
  assert.deepEqual(await bench.policies(), []);
});

test('volume update overrides the whole group, and changes single settings', async (t) => {
  const bench = await protectionBench(t);
  await bench.deploy([db(STANDBY)]);
  await bench.assign('wal', { standby: '5m', backup: 'near', 'backup.keep': 'last=2' });
  assert.deepEqual(await bench.policies(), ['data 300 near', 'wal 300 near']);
  await bench.assign('data', { backup: 'far' });
  assert.deepEqual(await bench.policies(), ['data 300 far', 'wal 300 far']);
  assert.equal(
    bench.store.view((tx) => policiesOf(tx.get('protection', 'data')).backup?.keep?.last),
    2,
  );
  const { warnings } = await bench.submit([db({ standby: '2m' })], { options: { dryRun: true } });
  assert.match(warnings.join(), /standby policy of volume data is overridden/);
  await bench.assign('data', {}, 'standby', 'backup');
  assert.deepEqual(await bench.policies(), ['data 60', 'wal 60']);
  await assert.rejects(
    bench.assign('wal', {}, 'standby'),
    /service app_db declares the standby policy/,
  );
});

test("may-shrink is set and unset beside a stack's snapshot options", async (t) => {
  const bench = await protectionBench(t);
  const inEffect = async () => {
    await bench.policies();
    const { snapshot } = bench.store.view((tx) => policiesOf(tx.get('protection', 'data')));
    return [snapshot?.maxPauseMs, snapshot?.before.at(-1), snapshot?.mayShrink ?? false];
  };
  await bench.deploy([db({ 'snapshot.before': 'old', 'snapshot.max-pause': '9s' })]);
  await bench.assign('data', { 'snapshot.may-shrink': 'true' });
  assert.deepEqual(await inEffect(), [9_000, 'old', true]);
  const changed = [db({ 'snapshot.before': 'new', 'snapshot.max-pause': '8s' })];
  const { warnings } = await bench.submit(changed, { options: { dryRun: true } });
  assert.doesNotMatch(warnings.join(), /overridden/);
  await bench.deploy(changed);
  assert.deepEqual(await inEffect(), [8_000, 'new', true]);
  await bench.assign('data', { 'snapshot.max-pause': '7s' });
  assert.deepEqual(await inEffect(), [7_000, 'new', true]);
  await bench.assign('data', { 'snapshot.may-shrink': 'false' });
  assert.deepEqual(await inEffect(), [7_000, 'new', false]);
  await bench.deploy([db({ 'snapshot.may-shrink': 'true' })]);
  assert.deepEqual(await inEffect(), [7_000, 'new', true]);
  await assert.rejects(
    bench.assign('data', { 'snapshot.may-shrink': 'false' }),
    /service app_db declares that volume data may shrink/,
  );
});
