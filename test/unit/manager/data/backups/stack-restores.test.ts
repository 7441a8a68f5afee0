import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encodeCaller } from '../../../../../manager/admission/origin.ts';
import {
  BackupRun_Phase as Phase,
  StartStackRestoreRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import { RequestOrigin } from '../../../../../proto/gen/swarm/origin.ts';
import { volumeService } from '../../store/volume-service.ts';
import { backupBench, HOUR, MINUTE } from './backup-bench.ts';

const RUNNING = ['shop_app.1@b', 'shop_db.1@a'];

/** The stack `shop`, backed up once: `db` has two volumes on node `a`, and `app` has one on `b`. */
async function shopBench(t: TestContext) {
  const bench = await backupBench(t);
  await bench.remove('db');
  const addService = async (name: string, node: string, ...volumes: string[]) => {
    for (const volume of volumes)
      await bench.addVolume(volume, { stack: 'shop', service: name, node });
    await bench.create({ name, volumes, stack: 'shop' });
  };
  await addService('shop_db', 'a', 'shop_data', 'shop_wal');
  await addService('shop_app', 'b', 'shop_files');
  const batch = () => bench.runs().filter(({ batchId }) => batchId);
  const extras = {
    addService,
    batch,
    phases: () =>
      batch()
        .map(({ phase }) => Phase[phase])
        .sort(),
    runOn: (node: string) => batch().find(({ nodeId }) => nodeId === node) ?? assert.fail(),
    warnings: () =>
      batch()
        .flatMap(({ warnings }) => warnings)
        .join('\n'),
    async backUpStack() {
      const runs = [await bench.backUp('shop_data'), await bench.backUp('shop_files')];
      return runs.flatMap((run) => run().volumes.map(({ backupId }) => backupId)).sort();
    },
    /** Resolves with the IDs of the chosen backups. */
    async restoreStack(init: Partial<StartStackRestoreRequest> = {}, origin?: RequestOrigin) {
      const request = StartStackRestoreRequest.fromPartial({ stack: 'shop', ...init });
      const { runId } = await bench.settled(bench.api.startStackRestore(request, origin));
      const runs = batch().filter(({ batchId }) => batchId === runId);
      return runs.flatMap(({ volumes }) => volumes.map(({ backupId }) => backupId)).sort();
    },
    blockOnB(step: 'stage' | 'install') {
      const release = bench.executor.block(step);
      const blocked = bench.executor.steps[step];
      bench.executor.steps[step] = (call) => call.nodeId === 'b' && blocked?.(call);
      return release;
    },
  };
  return Object.assign(bench, extras, { first: await extras.backUpStack() });
}

for (const failsOver of [false, true]) {
  test(`no task stops until all is staged, or starts until all is installed${failsOver ? ', under new leaders' : ''}`, async (t) => {
    const bench = await shopBench(t);
    const [staged, installed] = [bench.blockOnB('stage'), bench.blockOnB('install')];
    const settle = () => (failsOver ? bench.failOver() : bench.run());
    assert.deepEqual(await bench.restoreStack(), bench.first);
    await settle();
    assert.deepEqual([bench.running(), bench.executor.installed.size], [RUNNING, 0]);
    staged();
    await bench.run();
    await settle();
    assert.deepEqual([bench.running(), bench.executor.installed.size], [[], 2]);
    installed();
    await bench.run();
    assert.deepEqual(
      [bench.phases(), bench.running(), bench.holds()],
      [['COMPLETED', 'COMPLETED'], RUNNING, []],
    );
    assert.match(bench.runOn('a').volumes[0]?.keptAs ?? '', /^shop_data\.replaced-/);
    assert.equal(bench.warnings(), '');
  });
}

test('a stack may have more snapshots than download at a time', async (t) => {
  const bench = await shopBench(t);
  for (const name of ['shop_1', 'shop_2', 'shop_3', 'shop_4']) {
    await bench.addService(name, 'c', name);
    await bench.backUp(name);
  }
  await bench.restoreStack();
  assert.deepEqual(bench.phases(), Array(6).fill('COMPLETED'));
});

for (const fault of [
  'a failed download',
  'a lost node',
  'a cancellation',
  'the failure of every install',
]) {
  test(`${fault} ends the whole batch, with nothing replaced`, async (t) => {
    const bench = await shopBench(t);
    if (fault === 'a failed download')
      bench.executor.fail('stage', 'disk full', ({ nodeId }) => nodeId === 'b');
    else if (fault === 'the failure of every install') bench.executor.fail('install', 'disk full');
    else bench.blockOnB('stage');
    await bench.restoreStack();
    if (fault === 'a lost node') await bench.down('a').then(() => bench.up('a'));
    if (fault === 'a cancellation') await bench.cancel(bench.runOn('a'));
    await bench.run(MINUTE);
    assert.deepEqual(bench.phases(), [
      'CANCELLED',
      fault === 'a cancellation' ? 'CANCELLED' : 'FAILED',
    ]);
    assert.deepEqual(
      [bench.running(), bench.holds(), bench.executor.installed.size],
      [RUNNING, [], 0],
    );
    assert.deepEqual(
      bench.batch().flatMap(({ stagedOn }) => stagedOn),
      [],
    );
  });
}

for (const remedy of ['repair', 'cancellation', 'node removal']) {
  test(`a half-restored stack stays stopped until a ${remedy}`, async (t) => {
    const bench = await shopBench(t);
    bench.executor.fail('install', 'disk full', ({ nodeId }) => nodeId === 'b');
    await bench.restoreStack();
    await bench.run(2 * MINUTE);
    assert.deepEqual([bench.running(), bench.runOn('b').error], [[], 'disk full']);
    assert.match(await bench.why(), /disk full/);
    if (remedy === 'repair') bench.executor.steps = {};
    else if (remedy === 'cancellation') await bench.cancel(bench.runOn('b'));
    else await bench.down('b').then(() => bench.api.removeNode({ nodeId: 'b', force: true }));
    await bench.run(3 * MINUTE);
    assert.deepEqual(
      [bench.phases(), bench.running().length, bench.holds()],
      [[remedy === 'cancellation' ? 'CANCELLED' : 'COMPLETED', 'COMPLETED'], 2, []],
    );
  });
}

test('any backup of an earlier run selects that run, and a pinned plan ignores later ones', async (t) => {
  const bench = await shopBench(t);
  await bench.run(MINUTE);
  const latest = await bench.backUpStack();
  assert.deepEqual(await bench.restoreStack(), latest);
  for (const backupId of bench.first)
    assert.deepEqual(await bench.restoreStack({ backupId }), bench.first);
  assert.deepEqual(await bench.restoreStack({ pinnedIds: bench.first }), bench.first);
  bench.executor.backups.shift();
  await assert.rejects(bench.restoreStack({ pinnedIds: bench.first }), /changed since the plan/);
  await assert.rejects(
    bench.restoreStack({ backupId: bench.executor.backups[0]!.id }),
    /incomplete/,
  );
  await bench.run(HOUR);
  await bench.backUp('shop_files');
  await bench.restoreStack();
  assert.match(bench.warnings(), /shop_data is 1h\w* older than that of shop_files/);
});

test('a volume without a backup is named, and must be excluded if it has a policy', async (t) => {
  const bench = await shopBench(t);
  await bench.addService('shop_cache', 'c', 'shop_cache');
  await bench.restoreStack();
  assert.equal(bench.warnings(), 'not restored, for lack of a complete backup on nas: shop_cache');
  await bench.protect({}, ['shop_cache']);
  await assert.rejects(bench.restoreStack(), { hint: /--exclude shop_cache$/ });
  await assert.rejects(bench.restoreStack({ excluded: ['cache'] }), /cannot exclude "cache"/);
  assert.deepEqual(await bench.restoreStack({ excluded: ['shop_cache'] }), bench.first);
});

test('one refused volume starts no run', async (t) => {
  const bench = await shopBench(t);
  bench.executor.block('stage');
  await bench.restore({ volume: 'shop_files' });
  await assert.rejects(bench.restoreStack(), /shop_files is being restored/);
  await assert.rejects(bench.restoreStack({ stack: 'typo' }), /stack typo has no backup/);
  assert.deepEqual(bench.batch(), []);
});

test('each copy of a per-node volume gets its own backup', async (t) => {
  const bench = await shopBench(t);
  const spec = volumeService({ name: 'shop_agent', volumes: ['shop_logs'], stack: 'shop' });
  await bench.control.createService({ spec: { ...spec, mode: { $case: 'global', global: {} } } });
  const origin = { stack: 'shop', sharedWith: [], hasOptions: false };
  for (const id of ['a', 'b']) await bench.report(id, { id, origin }, 'shop_logs');
  await bench.protect({}, ['shop_logs']);
  await bench.backUp('shop_logs');
  await bench.report('c', { id: 'c', origin }, 'shop_logs');
  await assert.rejects(bench.restoreStack(), /no complete backup of c\/shop_logs/);
  await bench.restoreStack({ excluded: ['c/shop_logs'] });
  const copies = bench
    .batch()
    .flatMap(({ copyOf, nodeId }) => (copyOf ? `${copyOf}>${nodeId}` : []));
  assert.deepEqual([copies.sort(), bench.phases()], [['a>a', 'b>b'], Array(4).fill('COMPLETED')]);
});

test('the volumes of a lost node are restored on another', async (t) => {
  const bench = await shopBench(t);
  await bench.down('b');
  assert.deepEqual(await bench.restoreStack(), bench.first);
  assert.deepEqual(bench.phases(), ['COMPLETED', 'COMPLETED']);
  assert.match(bench.places(), /^shop_app.1@c shop_db.1@a$/);
});

test('a stack without services gets all its backed-up volumes', async (t) => {
  const bench = await shopBench(t);
  for (const name of ['shop_app', 'shop_db']) await bench.remove(name);
  assert.deepEqual(await bench.restoreStack(), bench.first);
  assert.deepEqual(bench.phases(), ['COMPLETED', 'COMPLETED']);
});

test("a deployer restores its own stack, and only an admin another cluster's backups", async (t) => {
  const bench = await shopBench(t);
  const deployerOf = (stack: string) =>
    RequestOrigin.fromPartial({
      caller: encodeCaller({ Name: 'ci', Role: 'deployer', Via: 'token', Stacks: [stack] }),
    });
  const { backups } = bench.executor;
  backups.push(...backups.map((one) => ({ ...one, id: `x-${one.id}`, clusterId: 'other' })));
  const foreign = bench.first.map((id) => `x-${id}`);
  await assert.rejects(bench.restoreStack({}, deployerOf('blog')), {
    code: 'SWM_PERMISSION_DENIED',
  });
  assert.deepEqual(await bench.restoreStack({}, deployerOf('shop')), bench.first);
  await assert.rejects(
    bench.restoreStack({ backupId: foreign[0]! }, deployerOf('shop')),
    /is not on nas/,
  );
  assert.deepEqual(await bench.restoreStack({ backupId: foreign[0]! }), foreign);
});
