import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inventoryDigest } from '../../../../../common/data/volume-stamp.ts';
import { command } from '../../../../../common/remedies/commands.ts';
import { updateClaim } from '../../../../../manager/model/volumes/claims.ts';
import { homeCopies } from '../../../../../manager/model/volumes/copies/snapshot-group.ts';
import { claimedVolumes } from '../../../../../manager/nodes/dispatcher/reports/claimed-volumes.ts';
import { needsFullReport } from '../../../../../manager/nodes/dispatcher/reports/volume-reports.ts';
import { dataObstacleOf } from '../../../../../manager/workloads/scheduler/filters/volumes.ts';
import { volumeAffinity } from '../../../../../manager/workloads/scheduler/volume-affinity.ts';
import { VolumeMove_Phase as Phase } from '../../../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State, VolumeStamp } from '../../../../../proto/gen/swarm/volumes.ts';
import { recordBench, USED_BY_DB } from './record-bench.ts';

test('a higher generation stops the task on the old copy, and takes its slot', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', USED_BY_DB);
  await bench.create();
  await bench.report('c', { ...USED_BY_DB, generation: 2 });
  assert.deepEqual(bench.running(), ['db.1@c']);
  assert.deepEqual(bench.states(), ['a stale', 'c current']);
});

test('a slot waits while only the moved-away copy is known, which a prune spares', async (t) => {
  const bench = await recordBench(t);
  const spared = () => bench.store.view((tx) => claimedVolumes(tx, 'a'));
  await bench.report('a', { state: State.MOVED });
  await bench.create();
  assert.match(bench.places(), /is stale, and no node has reported the current copy/);
  assert.deepEqual(spared(), ['data']);
  await bench.report('b', { generation: 2 });
  assert.deepEqual([bench.places(), spared()], ['db.1@b', ['data']]);
});

test('a machine that joins again keeps its data, even before its old node is down', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', USED_BY_DB);
  await bench.create();
  await bench.report('b', USED_BY_DB);
  await bench.down('a');
  assert.deepEqual([bench.places(), bench.states()], ['db.1@b', ['b current']]);
});

test('a cloned disk does not stand in for a node that fails later', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', USED_BY_DB);
  await bench.create();
  await bench.report('b', USED_BY_DB);
  await bench.run(600_000);
  await bench.down('a');
  assert.match(bench.places(), /has several copies, on a, b/);
});

test('a volume that vanished or was replaced makes its slot wait', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', USED_BY_DB);
  await bench.send('a', { isFirst: true, isLast: true });
  await bench.create();
  assert.match(bench.places(), /is missing on a/);
  await bench.report('a', { id: 'other' });
  assert.match(bench.places(), /was replaced by other data/);
  await bench.adopt('a');
  assert.equal(bench.places(), 'db.1@a');
});

test('removing the current copy by name lets the service start empty, off the stale one', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', { state: State.MOVED });
  await bench.report('b', { ...USED_BY_DB, generation: 2 });
  await bench.send('b', { removed: ['data'] });
  await bench.create();
  assert.equal(bench.places(), 'db.1@b');
});

for (const [source, home] of [
  [State.OUTGOING, 'a'],
  [State.ACTIVE, 'a'],
  [State.MOVED, 'b'],
] as const) {
  test(`an unknown move whose source is ${State[source]} leaves the data on ${home}`, async (t) => {
    const bench = await recordBench(t);
    await bench.report('b', { generation: 2, state: State.INCOMING, transfer: 't' });
    await bench.create();
    assert.match(bench.places(), /outcome is unknown/);
    await bench.report('a', { state: source, transfer: source === State.ACTIVE ? '' : 't' });
    assert.equal(bench.places(), `db.1@${home}`);
  });
}

for (const isCancelled of [false, true]) {
  test(`a move commits only with both stamps reported; cancelled: ${isCancelled}`, async (t) => {
    const bench = await recordBench(t);
    await bench.report('a');
    await bench.create();
    const move = await bench.move();
    const transfer = `${move().id}-0`;
    await bench.report('a', { state: State.OUTGOING, transfer });
    assert.equal(move().phase, Phase.INSTALLING);
    if (isCancelled) await bench.control.cancelVolumeMove({ moveId: move().id });
    await bench.report('b', { generation: 2, state: State.INCOMING, transfer });
    assert.deepEqual(bench.running(), [isCancelled ? 'db.1@a' : 'db.1@b']);
  });
}

test('adopt switches a running service to another copy, and back', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', USED_BY_DB);
  await bench.create();
  await bench.report('b', { id: 'y' });
  assert.deepEqual((await bench.adopt('b')).superseded, ['a/data']);
  assert.deepEqual((await bench.adopt('b')).superseded, []);
  assert.deepEqual(bench.running(), ['db.1@b']);
  await bench.adopt('a');
  assert.deepEqual([bench.running(), bench.states()], [['db.1@a'], ['a current', 'b stale']]);
});

test('a report without news writes nothing, and the digest makes it unnecessary', async (t) => {
  const bench = await recordBench(t);
  const volumes = [{ name: 'data', stamp: VolumeStamp.fromPartial({ id: 'x', ...USED_BY_DB }) }];
  const isNeeded = () =>
    bench.store.view((tx) => needsFullReport(tx, 'a', inventoryDigest(volumes)));
  assert.equal(isNeeded(), true);
  await bench.send('a', { volumes });
  const index = bench.store.appliedIndex;
  await bench.send('a', { volumes, isFirst: true, isLast: true });
  await bench.run(3_600_000);
  assert.deepEqual([isNeeded(), bench.store.appliedIndex], [false, index]);
});

test('a restored copy of a removed service is the home, not a stale copy of other data', async (t) => {
  const bench = await recordBench(t);
  await bench.create();
  await bench.report('a', { ...USED_BY_DB, state: State.SUPERSEDED });
  await bench.report('b', { id: 'restored' });
  const owners = [{ service: 'removed', slot: 1 }];
  await bench.settled(
    bench.store.update((tx) => updateClaim(tx, 'b/data', { owners, isRestored: true })),
  );
  assert.deepEqual(
    bench.store.view((tx) => homeCopies(tx, 'data').map(({ id }) => id)),
    ['b/data'],
  );
});

test('an adopted stale copy outranks a successor that no manager has heard of', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', { ...USED_BY_DB, state: State.MOVED });
  await bench.create();
  await bench.adopt('a');
  const { desiredStamp } = bench.store.view((tx) => tx.get('claim', 'a/data'))!;
  await bench.report('a', desiredStamp);
  await bench.report('b', { ...USED_BY_DB, generation: 2 });
  assert.deepEqual([bench.places(), bench.states()], ['db.1@a', ['a current', 'b stale']]);
});

test('the copy that a move left is offered once the home is lost, and never its removal', async (t) => {
  const bench = await recordBench(t);
  await bench.report('a', { state: State.MOVED });
  await bench.report('b', { ...USED_BY_DB, generation: 2 });
  await bench.create();
  await bench.down('b');
  await bench.run(120_000);
  assert.match(bench.places(), /is down: start the node$/);
  const lastResorts = bench.store.view((tx) =>
    [...tx.all('task')].map((task) => dataObstacleOf(volumeAffinity(tx, task))?.lastResort),
  );
  assert.deepEqual(lastResorts.at(-1)?.remedies[0], command('adopt-older-copy', 'a/data'));
  await bench.down('c');
  await bench.settled(bench.control.releaseVolume({ nodeId: 'b', volume: 'data' }));
  assert.match(bench.places(), /"swarmctl volume adopt a\/data"/);
  assert.doesNotMatch(bench.places(), /volume rm/);
});
