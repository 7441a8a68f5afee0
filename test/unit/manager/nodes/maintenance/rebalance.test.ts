import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { global } from '../../workloads/orchestrator/specs.ts';
import { mounting, Swarm, spec } from './swarm.ts';

const AUTO = { annotations: { labels: { 'swarm.rebalance': 'auto' } } };

test('a rebalance spreads a service without a gap, and a second one moves nothing', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('web', spec(6));
  await swarm.addNode('n2');
  await swarm.addNode('n3');
  const before = swarm.service('web');
  const preview = await swarm.rebalance({ dryRun: true });
  assert.ok(swarm.isRebalanced(), 'a dry run plans nothing');
  assert.deepEqual(await swarm.rebalance(), preview);
  assert.equal(preview.moves.length, 4);
  await swarm.watch('web', () => swarm.spread('web')[0] === 5);
  await swarm.plane.newLeader();
  const [fewest] = await swarm.watch('web', () => swarm.spread('web')[0] === 2);
  assert.equal(fewest, 6);
  assert.deepEqual(swarm.spread('web'), [2, 2, 2]);
  assert.deepEqual((await swarm.rebalance()).moves, []);
  assert.deepEqual(swarm.service('web'), before);
});

test('a rebalance continues when its target registers late with a new leader', async (t) => {
  const swarm = await Swarm.start(t, 1);
  // The monitor period delays the move until after the failover.
  await swarm.create('web', spec(2, { update: { monitor: { seconds: 5 } } }));
  const target = await swarm.addNode('n2');
  await swarm.rebalance();
  target.cutLine();
  await swarm.plane.newLeader();
  await swarm.plane.run(3_000);
  assert.equal(swarm.node('n2').status?.state, NodeState.UNKNOWN);
  target.mendLine();
  await swarm.watch('web', () => swarm.isRebalanced());
  assert.deepEqual(
    swarm
      .running('web')
      .map(({ nodeId }) => nodeId)
      .sort(),
    ['n1', 'n2'],
  );
});

test('single replicas even out the nodes, except those with local data', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('db', spec(1, {}, mounting({})));
  for (const name of ['a', 'b', 'c']) await swarm.create(name, spec(1));
  await swarm.addNode('n2');
  const { moves, skipped } = await swarm.rebalance();
  assert.equal(moves.length, 2);
  const serviceId = swarm.service('db').id;
  assert.deepEqual(skipped, [{ serviceId, reason: 'its tasks have local data' }]);
  await swarm.watch('db', () => swarm.isRebalanced());
  assert.deepEqual(swarm.spread('db'), [1, 0]);
  assert.deepEqual((await swarm.rebalance()).moves, []);
});

test('maxMoves bounds a rebalance, and 0 cancels the moves that have not begun', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('web', spec(8));
  await swarm.addNode('n2');
  assert.equal((await swarm.rebalance({ maxMoves: 3 })).moves.length, 3);
  await swarm.plane.run(20);
  await swarm.rebalance({ maxMoves: 0 });
  await swarm.plane.run(20_000);
  assert.deepEqual(swarm.spread('web'), [7, 1]);
});

test('a failed replacement ends the rebalance, and the old tasks stay', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('web', spec(6));
  (await swarm.addNode('n2')).engine.startError = new Error('no such device');
  await swarm.rebalance();
  await swarm.watch('web', () => swarm.isRebalanced());
  assert.deepEqual(swarm.spread('web'), [6, 0]);
  assert.equal(swarm.tasks('web').length, 7);
});

test('the label rebalances after a node has settled, and later if it flaps', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('auto', spec(2, AUTO));
  await swarm.create('manual', spec(2));
  const node = await swarm.addNode('n2');
  await swarm.plane.run(29_000);
  assert.deepEqual(swarm.spread('auto'), [2, 0]);
  await swarm.plane.run(5_000);
  assert.deepEqual([swarm.spread('auto'), swarm.spread('manual')].join(' '), '1,1 2,0');

  const reach = (state: NodeState) =>
    swarm.plane.until(() => swarm.node('n2').status?.state === state, 60_000);
  for (let flaps = 0; flaps < 2; flaps++) {
    await swarm.plane.during(node.powerOff());
    await reach(NodeState.DOWN);
    node.mendLine();
    await node.start();
    await reach(NodeState.READY);
  }
  await swarm.plane.run(59_000);
  assert.deepEqual(swarm.spread('auto'), [2, 0]);
  await swarm.plane.run(5_000);
  assert.deepEqual(swarm.spread('auto'), [1, 1]);
});

test('requests that could have no effect are refused', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('agent', global());
  const serviceIds = [swarm.service('agent').id];
  await assert.rejects(swarm.rebalance({ serviceIds }), /agent cannot be rebalanced/);
  await assert.rejects(swarm.rebalance({ maxMoves: 10_001 }), /maxMoves/);
  await assert.rejects(swarm.create('x', global(AUTO)), /auto requires a replicated service/);
  const typo = { annotations: { labels: { 'swarm.rebalance': 'true' } } };
  await assert.rejects(swarm.create('x', spec(1, typo)), /expected auto or manual/);
});
