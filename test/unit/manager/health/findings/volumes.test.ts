import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimVolume } from '../../../../../manager/model/volumes/claims.ts';
import {
  VolumeMove_Phase as Phase,
  VolumeHold,
  VolumeMove,
} from '../../../../../proto/gen/swarm/objects.ts';
import { Mount_MountType as MountType } from '../../../../../proto/gen/swarm/specs.ts';
import { NodeState, NodeStatus, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { volumeRecord } from './volume-record.ts';
import { type World, webWorld } from './world.ts';

const mounts = [{ type: MountType.VOLUME, source: 'data', target: '/data' }];
const spec = { runtime: { $case: 'container', container: { mounts } } } as const;

async function pinnedWorld(): Promise<World> {
  const world = await webWorld({ pinsByDefault: true, spec: { task: spec } });
  const owners = [{ service: 'web', slot: 1 }];
  await world.store.update((tx) => claimVolume(tx, { volume: 'data', nodeId: 'a' }, owners));
  return world;
}

test('a task waits for its pinned volume, or for a hold on it', async () => {
  const world = await pinnedWorld();
  const err = 'volume data is on a, which is down: start the node';
  await world.task('web', { spec, nodeId: '', status: { state: TaskState.PENDING, err } });
  const [finding] = (await world.why('web')).findings;
  assert.deepEqual(
    [finding?.kind, finding?.summary, finding?.advice],
    [
      'volume-unavailable',
      'web.1 must wait: volume data is on a, which is down',
      'Start the node.',
    ],
  );
  const hold = VolumeHold.fromPartial({
    id: 'a/data',
    volume: 'data',
    nodeId: 'a',
    reason: 'a backup',
  });
  await world.store.update((tx) => tx.create('hold', hold));
  assert.deepEqual(await world.summaries('web'), [
    'warning volume-held: web.1 must wait: volume data is held for a backup',
  ]);
});

test('a failed move is reported until it is repeated', async () => {
  const world = await pinnedWorld();
  const move = (id: string, phase: Phase) =>
    world.store.update((tx) => {
      const fields = { id, phase, volumes: ['data'], fromNodeId: 'a', toNodeId: 'b' };
      tx.create('move', VolumeMove.fromPartial(fields));
    });
  await move('first', Phase.FAILED);
  assert.deepEqual(await world.summaries('web'), [
    'warning volume-move-failed: the move of volume data from a to b failed',
  ]);
  await move('second', Phase.COPYING);
  assert.deepEqual(await world.summaries('web'), [
    'info volume-moving: moving volume data from a to b: copying',
  ]);
});

test('a failed move is not reported for a later volume of that name', async () => {
  const world = await pinnedWorld();
  const fields = { id: 'm', phase: Phase.FAILED, volumes: ['data'], fromNodeId: 'a' };
  const claim = world.store.view((tx) => tx.get('claim', 'a/data'))!;
  await world.store.update((tx) => {
    tx.create('move', VolumeMove.fromPartial(fields));
    tx.remove('claim', claim.id);
  });
  await world.clock.advance(1_000);
  await world.store.update((tx) => tx.create('claim', { ...claim, meta: undefined }));
  assert.deepEqual(await world.summaries('web'), []);
});

test('a task among several copies is told to adopt one', async () => {
  const world = await webWorld({ pinsByDefault: true, spec: { task: spec } });
  await world.store.batch(['a', 'b'], (tx, node) => tx.create('claim', volumeRecord(node, 'data')));
  await world.task('web', {
    spec,
    nodeId: '',
    status: { state: TaskState.PENDING, err: 'outdated' },
  });
  const [finding] = (await world.why('web')).findings;
  assert.equal(finding?.kind, 'volume-unavailable');
  assert.match(finding.advice, /volume adopt NODE\/data/);
});

test("a node's refusal of a bind source is a wait for data, with its remedy", async () => {
  const world = await webWorld();
  const err = 'bind source /db is missing on a: run "swarmctl volume release a//db"';
  await world.failed('web', err, { status: { state: TaskState.REJECTED, err } });
  await world.task('web', { status: { state: TaskState.ASSIGNED } });
  const [finding] = (await world.why('web')).findings;
  assert.equal(finding?.kind, 'volume-unavailable');
  assert.equal(finding.advice, 'Run "swarmctl volume release a//db".');
});

test('the data of a node that is down is given up only after five minutes', async () => {
  const world = await pinnedWorld();
  const status = NodeStatus.fromPartial({
    state: NodeState.DOWN,
    since: new Date(world.clock.now()),
  });
  await world.store.update((tx) => tx.update('node', { ...tx.get('node', 'a')!, status }));
  const advice = async () => `${(await world.why('web')).findings[0]?.advice}`;
  assert.match(await advice(), /^Start the node\. Once it has been down for 5 minutes/);
  assert.doesNotMatch(await advice(), /volume release/);
  await world.clock.advance(5 * 60_000);
  assert.match(await advice(), /^Start the node\..*"swarmctl volume release a\/data"/);
});
