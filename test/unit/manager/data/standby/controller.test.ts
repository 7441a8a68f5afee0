import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { defaultMoveTarget } from '../../../../../manager/data/operations/sources/move/ends.ts';
import { AlertEvaluator } from '../../../../../manager/health/alerts/evaluation/alert-evaluator.ts';
import { Drainer } from '../../../../../manager/nodes/maintenance/drainer.ts';
import { Webhook } from '../../../../../proto/gen/swarm/alerts.ts';
import { DrainNodeRequest } from '../../../../../proto/gen/swarm/control.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { hangs } from '../records/move-bench.ts';
import { USED_BY_DB } from '../records/record-bench.ts';
import { EVERY_MS, standbyBench } from './standby-bench.ts';

type Bench = Awaited<ReturnType<typeof standbyBench>>;

const [ON_B, ON_C] = ['b/data b/wal', 'c/data c/wal'];
const full = () => Promise.reject(new SwarmError('SWM_RESOURCE_EXHAUSTED', 'no disk space'));

async function label(bench: Bench, key: string, values: Record<string, string>): Promise<void> {
  for (const [node, value] of Object.entries(values))
    await bench.changeNode(node, { spec: { annotations: { labels: { [key]: value } } } });
}

function forgetStatus({ store }: Bench): Promise<void> {
  return store.update((tx) => {
    for (const one of [...tx.all('protection')])
      tx.update('protection', { ...one, standby: undefined });
  });
}

test('a group gets one snapshot per interval, also across a failover', async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  assert.equal(bench.copies(), ON_B);
  await bench.failOver();
  await bench.run(EVERY_MS);
  assert.deepEqual(bench.standbyCalls, ['snapshot a', 'transfer b', 'snapshot a', 'transfer b']);
  assert.equal(bench.problems(), '');
});

for (const key of ['zone', 'hall']) {
  test(`the copy goes to another ${key}, and so do moves and drains`, async (t) => {
    const preference = {
      $case: 'spread',
      spread: { spreadDescriptor: 'node.labels.hall' },
    } as const;
    const bench = await standbyBench(t, { placement: { preferences: [{ preference }] } });
    await label(bench, key, { a: '1', b: '1', c: '2' });
    await bench.protect();
    assert.equal(bench.copies(), ON_C);
    assert.equal(
      bench.store.view((tx) => defaultMoveTarget(tx, 'a/wal')),
      'c',
    );
    const drainer = runnerOf(Drainer, { ...bench, logger: silentLogger });
    await drainer.start();
    t.after(() => drainer.stop());
    await bench.control.drainNode(DrainNodeRequest.fromPartial({ nodeId: 'a', moveVolumes: true }));
    await bench.run(3_000);
    assert.equal(bench.calls[0]?.toNodeId, 'c');
  });
}

test('without an eligible node it says why, and starts once there is one', async (t) => {
  const bench = await standbyBench(t, { placement: { constraints: ['node.hostname!=b'] } });
  await bench.changeNode('c', { spec: { availability: Availability.DRAIN } });
  await bench.protect();
  assert.match(bench.problems(), /^standby-no-node: .* does not satisfy its constraints/);
  await bench.settled(bench.changeNode('c', { spec: {} }));
  assert.deepEqual([bench.copies(), bench.problems()], [ON_C, '']);
});

test('a full node keeps its copy until another has a complete one', async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  bench.faults.transfer = (node) => (node === 'b' ? full() : hangs());
  await bench.run(2 * EVERY_MS);
  assert.deepEqual([bench.copies(), bench.standbyCalls.at(-1)], [ON_B, 'transfer c']);
  bench.faults.transfer = (node) => node === 'b' && full();
  await bench.run(2 * EVERY_MS);
  assert.deepEqual([bench.copies(), bench.problems()], [ON_C, '']);
});

test('a node that stays down is replaced, and cleaned up when it returns', async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  await bench.down('b');
  await bench.run(2 * EVERY_MS);
  assert.equal(bench.copies(), ON_B);
  await bench.run(2 * EVERY_MS);
  await bench.up('b');
  assert.equal(bench.copies(), ON_C);
});

async function watchAlerts(t: TestContext, bench: Bench) {
  const alerts = () =>
    bench.store.view((tx) => [...tx.all('alert')].filter(({ endedAt }) => !endedAt));
  const evaluator = runnerOf(AlertEvaluator, { ...bench, logger: silentLogger });
  await bench.store.update((tx) => tx.create('webhook', Webhook.fromPartial({ id: 'w' })));
  await evaluator.start();
  t.after(() => evaluator.stop());
  return alerts;
}

test('one exceeded pause limit raises the alert, unlike another brief failure', async (t) => {
  const bench = await standbyBench(t);
  await watchAlerts(t, bench);
  await bench.protect();
  for (const [alerts, message] of ['timeout', 'the pause exceeded its limit of 1s'].entries()) {
    bench.faults.snapshot = () => {
      bench.faults.snapshot = undefined;
      throw new SwarmError('SWM_FAILED_PRECONDITION', message);
    };
    await bench.run(2 * EVERY_MS);
    assert.deepEqual([bench.store.view((tx) => tx.count('alert')), bench.problems()], [alerts, '']);
  }
});

test('failed snapshots keep the node, and raise one alert per group with the cause', async (t) => {
  const bench = await standbyBench(t);
  const alerts = await watchAlerts(t, bench);
  await bench.protect();
  bench.faults.snapshot = full;
  await bench.run(4 * EVERY_MS);
  assert.deepEqual(
    alerts()
      .map(({ kind }) => kind)
      .sort(),
    ['standby-failed', 'standby-overdue'],
  );
  assert.match(
    alerts()
      .map(({ summary }) => summary)
      .join(),
    /data, wal could not be updated: no disk space/,
  );
  bench.faults.snapshot = undefined;
  await bench.run(2 * EVERY_MS);
  assert.deepEqual([bench.copies(), alerts()], [ON_B, []]);
});

test('updates yield to a move', async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  bench.steps.copy = hangs;
  const move = await bench.move();
  await bench.run(1.5 * EVERY_MS);
  assert.equal(bench.standbyCalls.length, 2);
  await bench.settled(bench.control.cancelVolumeMove({ moveId: move().id }));
  assert.equal(bench.standbyCalls.length, 4);
});

const LOSSES: Record<string, (bench: Bench) => Promise<unknown>> = {
  'is down': (bench) => bench.down('a'),
  'was removed': (bench) => bench.store.update((tx) => tx.remove('node', 'a')),
  'is missing': (bench) => bench.send('a', { volumes: [{ name: 'wal' }] }),
  'was replaced': (bench) => bench.report('a', { id: 'other' }),
  'was replaced by other data': (bench) => bench.report('a', { ...USED_BY_DB, id: 'other' }),
};

for (const [loss, lose] of Object.entries(LOSSES)) {
  test(`the copy outlives its record, service and policy if the home ${loss}`, async (t) => {
    const bench = await standbyBench(t);
    await bench.protect();
    const before = [...bench.disks];
    await lose(bench);
    await bench.failOver(() => forgetStatus(bench));
    await bench.remove();
    await bench.run(2 * EVERY_MS);
    await bench.unprotect();
    await bench.run(2 * EVERY_MS);
    assert.deepEqual([...bench.disks], before);
    assert.match(bench.problems(), new RegExp(`^standby-promotable: .*${loss}.*volume promote`));
  });

  test(`the group is promoted if the home ${loss}`, async (t) => {
    const bench = await standbyBench(t);
    await bench.protect();
    await bench.settled(lose(bench));
    await bench.promote();
    await bench.run(10_000);
    assert.deepEqual(bench.owners(), ['b/data: db.1', 'b/wal: db.1']);
    assert.deepEqual([bench.places(), bench.holds(), bench.copies()], ['db.1@b', [], ON_C]);
    assert.deepEqual(bench.kept, []);
  });
}

test('adopting the data that replaced a volume resumes the updates', async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  await bench.report('a', { ...USED_BY_DB, id: 'other' });
  assert.match(bench.problems(), /volume adopt a\/data/);
  await bench.adopt('a');
  assert.deepEqual([bench.disks.get('b/data')?.dataId, bench.problems()], ['other', '']);
});

for (const removed of ['policy', 'volumes']) {
  test(`removing the ${removed} removes the copies, snapshots and records`, async (t) => {
    const bench = await standbyBench(t);
    await bench.protect();
    await bench.down('b');
    await bench.remove();
    await (removed === 'policy'
      ? bench.unprotect()
      : bench.send('a', { removed: ['data', 'wal'] }));
    await bench.up('b');
    assert.deepEqual([bench.copies(), bench.store.view((tx) => tx.count('protection'))], ['', 0]);
    assert.ok(bench.standbyCalls.includes('discard snapshot a'));
  });
}
