import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { adoptCopy } from '../../../../../manager/data/records/adopt.ts';
import { Mount_MountType as MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { volumeRecord } from '../findings/volume-record.ts';
import { AlertWorld } from './alert-world.ts';

const mounts = [{ type: MountType.VOLUME, source: 'data', target: '/data' }];
const spec = { runtime: { $case: 'container', container: { mounts } } } as const;
const SLOT = { service: 'db', slot: 1 };
const LEFT = volumeRecord('a', 'data', { formerOwners: [SLOT] });
const WARNING = 'starts with an empty volume data on b: its data is on a';
const FIRING = 'firing data-left-behind db';

/** `db.1` runs on `b`, and then the record of `other` appears. */
async function worldWith(
  t: TestContext,
  { other = LEFT, replicas = 1, pinsByDefault = false, warnings = [WARNING] } = {},
) {
  const world = await AlertWorld.start(t);
  const mode = { $case: 'replicated', replicated: { replicas } } as const;
  await world.service('db', { pinsByDefault, spec: { task: spec, mode } });
  await world.store.update((tx) =>
    tx.create('claim', volumeRecord('b', 'data', { owners: [SLOT] })),
  );
  await world.task('db', { spec, nodeId: 'b', volumePlacement: { warnings } });
  await world.after(5);
  await world.store.update((tx) => tx.create('claim', other));
  return world;
}

const DECISIONS: Record<string, (world: AlertWorld) => Promise<unknown>> = {
  'the old copy is released': (world) => world.patch('claim', 'a/data', { isReleased: true }),
  'the old copy is removed': ({ store }) => store.update((tx) => tx.remove('claim', 'a/data')),
  'the new copy is adopted': ({ store }) =>
    store.update((tx) => adoptCopy(tx, tx.get('claim', 'b/data')!)),
};

for (const [decision, decide] of Object.entries(DECISIONS)) {
  test(`data that was left behind fires until ${decision}`, async (t) => {
    const world = await worldWith(t);
    assert.deepEqual(await world.after(20), [FIRING]);
    await decide(world);
    assert.deepEqual(await world.after(5), [FIRING, 'resolved data-left-behind db']);
    assert.deepEqual(await world.summaries('db'), []);
  });
}

test('a later task, which the scheduler did not warn, still lacks the data', async (t) => {
  const world = await worldWith(t, { warnings: [] });
  for (const object of ['db', 'db.1', 'b']) {
    assert.deepEqual(await world.summaries(object), [
      'error data-left-behind: db.1 on b lacks the data that volume data has on a',
    ]);
  }
});

test('a pinned slot fires only for a copy that the store never saw it leave', async (t) => {
  const pinned = { pinsByDefault: true, warnings: [] };
  const other = volumeRecord('a', 'data', { stamp: { users: [{ ...SLOT, isPinned: true }] } });
  assert.deepEqual(await (await worldWith(t, { ...pinned, other })).after(20), [FIRING]);
  assert.deepEqual(await (await worldWith(t, pinned)).after(20), []);
});

test('a copy per node is a warning, and no alert', async (t) => {
  const world = await worldWith(t, { replicas: 2 });
  assert.deepEqual(await world.after(20), []);
  assert.deepEqual(await world.summaries('db'), [`warning data-left-behind: db.1 on b ${WARNING}`]);
});
