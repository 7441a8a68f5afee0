import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { sleep } from '../../../../../common/async/clock.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { standbyOf, updateStandby } from '../../../../../manager/model/volumes/copies/standby.ts';
import {
  BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../../../proto/gen/swarm/backups.ts';
import { StandbyCopy } from '../../../../../proto/gen/swarm/protection.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { DataVersion } from '../../../../../proto/gen/swarm/volumes.ts';
import { backupBench, HOUR, MINUTE } from './backup-bench.ts';

async function backedUp(t: TestContext): ReturnType<typeof backupBench> {
  const bench = await backupBench(t);
  await bench.backUp();
  return bench;
}

test('writers run during the download, and are stopped only for the install', async (t) => {
  const bench = await backedUp(t);
  const [staged, installed] = [bench.executor.block('stage'), bench.executor.block('install')];
  const run = await bench.restore();
  await bench.update({ volumes: ['data', 'wal'], dir: '/new' });
  assert.deepEqual(bench.running(), ['db.1@a']);
  for (const refused of [() => bench.move('wal'), bench.restore, bench.backUp])
    await assert.rejects(refused(), /is being restored/);
  staged();
  await bench.run();
  assert.deepEqual([bench.running(), bench.holds()], [[], ['a/data', 'a/wal']]);
  installed();
  await bench.run();
  assert.deepEqual(
    [run().phase, run().stagedOn, bench.running(), bench.holds()],
    [Phase.COMPLETED, [], ['db.1@a'], []],
  );
  assert.match(run().volumes[0]?.keptAs ?? '', /^data\.replaced-/);
});

for (const phase of [Phase.QUEUED, Phase.TRANSFERRING, Phase.STOPPING, Phase.INSTALLING]) {
  test(`a new leader resumes a restore that is ${Phase[phase]}`, async (t) => {
    const bench = await backedUp(t);
    for (const step of ['verify', 'stage', 'install'] as const)
      bench.executor.steps[step] = () => sleep(bench.clock, 1_200);
    await bench.verify();
    const run = await bench.restore();
    while (run().phase < phase) await bench.run(10);
    assert.equal(run().phase, phase);
    await bench.failOver();
    await bench.run(10_000);
    assert.deepEqual(
      [run().phase, bench.running(), bench.holds()],
      [Phase.COMPLETED, ['db.1@a'], []],
    );
    assert.equal(bench.executor.callsOf('install').at(-1)?.epoch, phase === Phase.QUEUED ? 1 : 2);
  });
}

for (const step of ['stage', 'install'] as const) {
  test(`a failed ${step} that changed nothing leaves the service running, and alerts for a day`, async (t) => {
    const bench = await backedUp(t);
    bench.executor.fail(step, 'disk full');
    const run = await bench.restore();
    assert.deepEqual(
      [run().phase, bench.running(), bench.executor.callsOf('abandon').length],
      [Phase.FAILED, ['db.1@a'], 1],
    );
    await bench.run(MINUTE);
    assert.deepEqual(await bench.alerts(), ['restore-failed data']);
    await bench.run(24 * HOUR);
    assert.deepEqual(await bench.alerts(), []);
  });
}

test('a half-installed group stays stopped, and completes elsewhere once its node is removed', async (t) => {
  const bench = await backedUp(t);
  bench.executor.fail(
    'install',
    'I/O error',
    ({ nodeId }) => nodeId === 'a' && bench.executor.installed.size > 0,
  );
  const run = await bench.restore();
  await bench.failOver();
  await bench.run(2 * MINUTE);
  assert.deepEqual(bench.running(), []);
  assert.ok(run().failures < 10);
  await assert.rejects(bench.cancel(run()), /cannot be cancelled/);
  await bench.down('a');
  await bench.run(MINUTE);
  assert.match(run().error, /node a is down\nStart the node(?!.*node rm)/);
  await bench.api.removeNode({ nodeId: 'a', force: true });
  await bench.run(MINUTE);
  assert.deepEqual(
    [run().phase, bench.running(), bench.holds()],
    [Phase.COMPLETED, ['db.1@b'], []],
  );
});

test('without its home, a volume goes where its service can run, and outranks the old copy', async (t) => {
  const bench = await backedUp(t);
  await assert.rejects(bench.restore({ nodeId: 'b' }), /volume data is on a/);
  await bench.down('a');
  await bench.changeNode('b', { spec: { availability: Availability.PAUSE } });
  await bench.restore();
  assert.equal(bench.store.view((tx) => tx.get('node', 'a'))?.fencedTasks?.ids.length, 1);
  await bench.up('a');
  await bench.run(10_000);
  assert.deepEqual(
    [bench.running(), bench.states()],
    [['db.1@c'], ['a stale', 'a stale', 'c current', 'c current']],
  );
});

test('volumes that are restored one by one end up together, on a node with the directory', async (t) => {
  const bench = await backedUp(t);
  await bench.down('a');
  bench.executor.fail('probe', 'no repository', ({ nodeId }) => nodeId === 'b');
  assert.match((await bench.restore({ isAlone: true }))().warnings.join(), /not restored.*wal/);
  bench.executor.steps = {};
  await bench.restore({ volume: 'wal', isAlone: true });
  assert.deepEqual(bench.owners(), ['c/data: db.1', 'c/wal: db.1']);
});

test('a restore starts over at a home that returns during the download', async (t) => {
  const bench = await backedUp(t);
  await bench.down('a');
  const staged = bench.executor.block('stage');
  const run = await bench.restore();
  await bench.up('a');
  staged();
  await bench.run(5_000);
  assert.deepEqual([run().nodeId, bench.running()], ['a', ['db.1@a']]);
  assert.deepEqual(
    bench.executor.callsOf('abandon').map(({ nodeId }) => nodeId),
    ['b', 'a'],
  );
});

for (const policy of ['pin', 'prefer', 'any']) {
  test(`a service created meanwhile waits for the data, also while the restore fails (${policy})`, async (t) => {
    const bench = await backedUp(t);
    bench.executor.block('stage');
    await bench.restore({ newName: 'copy' });
    await bench.create({ name: 'new', volumes: ['copy'], policy, node: 'a' });
    assert.match(bench.places(), /volume copy is being restored from target nas/);
    assert.match(await bench.why(), /^volume-held: .*volume copy is being restored/);
    await bench.run(3 * MINUTE);
    assert.match(bench.places(), /no progress/);
    bench.executor.steps = {};
    await bench.run(3 * MINUTE);
    assert.deepEqual(bench.running(), ['db.1@a', 'new.1@a']);
  });
}

test('a restore follows the constraints of a service created meanwhile', async (t) => {
  const bench = await backedUp(t);
  const staged = bench.executor.block('stage');
  await bench.restore({ newName: 'copy' });
  await bench.create({ name: 'new', volumes: ['copy'], node: 'c' });
  staged();
  await bench.run();
  assert.deepEqual(
    [bench.running(), bench.claim('c/copy')?.isRestored],
    [['db.1@a', 'new.1@c'], true],
  );
});

test('a restore that loses its last node while it is queued fails', async (t) => {
  const bench = await backedUp(t);
  const verified = bench.executor.block('verify');
  await bench.verify();
  const run = await bench.restore();
  for (const node of 'abc') await bench.down(node);
  verified();
  await bench.run();
  assert.deepEqual([run().phase, bench.holds()], [Phase.FAILED, []]);
});

for (const node of ['b', 'a']) {
  test(`a recovery waits for a node, and ${node === 'a' ? 'spares data that returns' : 'retries'}`, async (t) => {
    const bench = await backedUp(t);
    for (const each of 'abc') await bench.down(each);
    const volumes = bench.executor.backups.map(({ volume, id }) => ({
      name: volume,
      source: volume,
      backupId: id,
    }));
    const run = BackupRun.fromPartial({
      id: 'r',
      type: Type.RESTORE,
      target: 'nas',
      isRecovery: true,
      volumes,
    });
    await bench.store.update((tx) => tx.create('backupRun', run));
    await bench.run(5 * MINUTE);
    assert.match(bench.places(), /being restored.*no suitable node/);
    bench.executor.fail('stage', 'timeout', () => bench.executor.callsOf('stage').length < 3);
    await bench.up(node);
    await bench.run(MINUTE);
    assert.deepEqual(
      [bench.places(), bench.executor.installed.size],
      [`db.1@${node}`, node === 'a' ? 0 : 2],
    );
  });
}

test("the latest backup is a complete one of this cluster's", async (t) => {
  const bench = await backedUp(t);
  const good = bench.executor.backups[0] ?? assert.fail();
  const takenAtMs = good.takenAtMs + 1;
  bench.executor.backups.push(
    { ...good, takenAtMs, id: 'partial', snapshotId: 'p' },
    { ...good, takenAtMs, id: 'foreign', clusterId: 'other', group: ['data'] },
  );
  await assert.rejects(bench.restore({ backupId: 'part' }), /incomplete/);
  await assert.rejects(bench.restore({ newName: 'wal' }), /already exists/);
  assert.equal((await bench.restore())().volumes[0]?.backupId, good.id);
  assert.equal((await bench.restore({ backupId: 'foreign' }))().phase, Phase.COMPLETED);
});

test('a cancelled restore installs nothing, and its cleanup fences it', async (t) => {
  const bench = await backedUp(t);
  const staged = bench.executor.block('stage');
  const run = await bench.restore();
  await bench.cancel(run());
  staged();
  await bench.run();
  assert.deepEqual(
    [run().phase, bench.executor.installed.size, bench.executor.callsOf('abandon')[0]?.epoch],
    [Phase.CANCELLED, 0, 2],
  );
});

test('a restore warns about the newer standby copy of a lost volume, and keeps it', async (t) => {
  const bench = await backedUp(t);
  await bench.run(HOUR);
  const takenAt = new Date(bench.clock.now());
  const copy = StandbyCopy.fromPartial({ nodeId: 'b', dataId: 'data', generation: 1, takenAt });
  const placements = [{ nodeId: 'b', dataId: 'data', isReleased: false, mustKeep: false }];
  const isKept = () => bench.store.view((tx) => standbyOf(tx, 'data')?.placements[0]?.mustKeep);
  await bench.store.update((tx) => updateStandby(tx, 'data', { copy, placements }));
  assert.deepEqual([(await bench.restore())().warnings, isKept()], [[], false]);
  await bench.down('a');
  assert.match((await bench.restore())().warnings.join(), /newer.*swarmctl volume promote data/);
  assert.ok(isKept());
});

test('damage that a restore finds fails later backups, until all data has been verified', async (t) => {
  const bench = await backedUp(t);
  const { executor } = bench;
  await bench.protect({ keep: { last: 1 } });
  executor.steps.stage = () => Promise.reject(new SwarmError('SWM_DAMAGED', 'a pack is damaged'));
  assert.equal((await bench.restore())().phase, Phase.FAILED);
  await bench.verify();
  assert.match((await bench.backUp())().error, /may not be restorable/);
  assert.equal(executor.callsOf('expire').length, 0);
  await bench.verify(true);
  assert.equal((await bench.backUp())().error, '');
});

test('a restore names the much larger backup of an earlier volume of that name', async (t) => {
  const bench = await backedUp(t);
  const { backups } = bench.executor;
  const own = backups.find(({ volume }) => volume === 'data')!;
  const version = (dataId: string) => DataVersion.fromPartial({ dataId });
  backups.splice(backups.indexOf(own), 1, { ...own, version: version('data') });
  backups.unshift({
    ...own,
    id: 'feedface',
    snapshotId: 'old',
    bytes: 5e6,
    version: version('old'),
  });
  assert.match(`${(await bench.restore())().warnings}`, /earlier volume .*5MB.*--backup feedface/);
});
