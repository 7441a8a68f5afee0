import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { copyProblems } from '../../../../../manager/health/findings/data/copy-findings.ts';
import {
  Lineage,
  type VolumeStamp,
  VolumeStamp_State,
} from '../../../../../proto/gen/swarm/volumes.ts';
import { USED_BY_DB } from '../records/record-bench.ts';
import { standbyBench } from './standby-bench.ts';

const lineageAt = (snapshots: number, lastFull = 0) =>
  Lineage.fromPartial({ snapshots, lastFull, branches: [{ id: 'b', first: 1 }], takenAtMs: 1_000 });

/** The standby copy of `data` is of snapshot 5. */
async function protectedBench(t: TestContext) {
  const bench = await standbyBench(t);
  const reportData = (stamp: Partial<VolumeStamp>, node = 'a') =>
    bench.report(node, { ...USED_BY_DB, id: 'data', ...stamp });
  await reportData({ lineage: lineageAt(5) });
  await bench.protect();
  const findings = () =>
    bench.store
      .view((tx) => copyProblems(tx, 'data'))
      .map(({ kind, advice }) => `${kind}: ${advice}`)
      .join('\n');
  return Object.assign(bench, { reportData, findings });
}

test('the task of a rewound home stops, and waits until a user adopts the home', async (t) => {
  const bench = await protectedBench(t);
  await bench.reportData({ lineage: lineageAt(3) });
  await bench.run(120_000);
  assert.match(bench.places(), /is behind.*volume promote data.*volume adopt a\/data/);
  assert.equal(bench.disks.get('b/data')?.lineage?.snapshots, 5);
  await bench.adopt('a');
  await bench.reportData({ generation: 2, lineage: lineageAt(3) });
  assert.equal(bench.places(), 'db.1@a');
});

test('a rewound home can be replaced by its standby copy', async (t) => {
  const bench = await protectedBench(t);
  await bench.reportData({ lineage: lineageAt(3) });
  await bench.promote();
  assert.equal(bench.places(), 'db.1@b');
});

test('a downgraded home, which reports no lineage, is not behind', async (t) => {
  const bench = await protectedBench(t);
  await bench.changeNode('a', {
    description: { hostname: 'a', featureLevel: 3, engine: { engineVersion: '1' } },
  });
  await bench.reportData({});
  await bench.run(120_000);
  assert.equal(bench.places(), 'db.1@a');
});

test('a task does not run on the deleted predecessor that an older disk image has', async (t) => {
  const bench = await protectedBench(t);
  await bench.reportData({ id: 'deleted' });
  await bench.reportData({ id: 'deleted', lineage: lineageAt(1) });
  assert.ok(bench.states().includes('a missing'));
  await bench.adopt('a');
  assert.ok(!bench.states().includes('a missing'));
});

test('a home whose newer disk returns is current again', async (t) => {
  const bench = await protectedBench(t);
  await bench.reportData({ lineage: lineageAt(3) });
  await bench.reportData({ lineage: lineageAt(5) });
  assert.equal(bench.places(), 'db.1@a');
});

test("a store that was rewound with the home learns of it from the standby's node", async (t) => {
  const bench = await protectedBench(t);
  await bench.failOver(() =>
    bench.disks.set('b/data', { ...bench.disks.get('b/data')!, lineage: lineageAt(8) }),
  );
  assert.match(bench.places(), /is behind/);
});

test('an emptied home runs, is reported, and can be replaced by its standby copy', async (t) => {
  const bench = await protectedBench(t);
  await assert.rejects(bench.promote(), /is intact/);
  await bench.reportData({ lineage: lineageAt(5, 5) });
  assert.equal(bench.places(), 'db.1@a');
  assert.match(bench.findings(), /^volume-emptied: .*volume promote data/);
  await bench.promote();
  assert.equal(bench.places(), 'db.1@b');
});

test('adopting an emptied home ends its finding', async (t) => {
  const bench = await protectedBench(t);
  await bench.reportData({ lineage: lineageAt(5, 5) });
  await bench.adopt('a');
  assert.equal(bench.findings(), '');
});

test('removing an emptied home, or its policy, does not give up the standby copy', async (t) => {
  const [removed, unprotected] = [await protectedBench(t), await protectedBench(t)];
  for (const bench of [removed, unprotected]) await bench.reportData({ lineage: lineageAt(5, 5) });
  await removed.remove();
  await removed.send('a', { removed: ['data'] });
  assert.ok(removed.disks.has('b/data'));
  await unprotected.unprotect();
  assert.deepEqual(unprotected.kept, ['b/data@1']);
});

test('a superseded copy is reported only if it has writes of its own', async (t) => {
  const bench = await protectedBench(t);
  await bench.reportData({ generation: 3, lineage: lineageAt(5) }, 'c');
  const stale = { state: VolumeStamp_State.SUPERSEDED, lineage: lineageAt(5) };
  await bench.reportData({ ...stale, lastWriteMs: 999 });
  assert.equal(bench.findings(), '');
  await bench.reportData({ ...stale, lastWriteMs: 1_001 });
  assert.match(bench.findings(), /^volume-diverged: .*volume rm a\/data/);
});
