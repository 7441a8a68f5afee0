import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drainSteps, loadNodes } from '../../../../../manager/index.ts';
import { isRunnable } from '../../../../../manager/model/tasks/tasks.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../../../proto/gen/swarm/types.ts';
import { global, withImage } from '../../workloads/orchestrator/specs.ts';
import { finish } from '../../workloads/orchestrator/steps.ts';
import { HOST_PORT, mounting, Swarm, spec } from './swarm.ts';

const PINNED = mounting({ volumeOptions: { labels: { 'swarm.volume.policy': 'pin' } } });

test('replacements start first, within the budget, through a failover', async (t) => {
  const swarm = await Swarm.start(t, 2);
  await swarm.create('web', spec(6));
  const before = swarm.service('web');
  await swarm.drain('n1');
  const first = await swarm.watch('web', () => swarm.spread('web')[0] === 2);
  await swarm.plane.newLeader();
  const rest = await swarm.watch('web', () => swarm.isDrained('n1'));
  assert.deepEqual([...first, ...rest], [6, 7, 6, 7]);
  assert.deepEqual(swarm.spread('web'), [0, 6]);
  assert.equal(swarm.node('n1').spec?.availability, Availability.DRAIN);
  assert.deepEqual(swarm.service('web'), before);
});

test('a move uses the budget until its old container has stopped', async (t) => {
  const swarm = await Swarm.start(t, 2);
  await swarm.create('web', spec(6));
  const [source] = swarm.plane.nodes;
  await swarm.drain('n1');
  // The node misses the shutdown, as it does while it reconnects to a new leader.
  source?.cutLine();
  await swarm.plane.run(8_000);
  assert.deepEqual(swarm.spread('web'), [3, 4]);
  source?.mendLine();
  assert.deepEqual(await swarm.watch('web', () => swarm.isDrained('n1')), [6, 7]);
});

test('no moment of a failover lets a drain exceed the budget', async (t) => {
  for (let afterMs = 0; afterMs < 1_500; afterMs += 300) {
    const swarm = await Swarm.start(t, 2);
    await swarm.create('web', spec(6));
    await swarm.drain('n1');
    await swarm.plane.run(afterMs);
    await swarm.plane.newLeader();
    assert.deepEqual(await swarm.watch('web', () => swarm.isDrained('n1')), [6, 7], `${afterMs}`);
  }
});

test('each move waits for the monitor period of the one before', async (t) => {
  const swarm = await Swarm.start(t, 2);
  await swarm.create('web', spec(8, { update: { parallelism: 2, monitor: { seconds: 20 } } }));
  await swarm.plane.run(20_000);
  await swarm.drain('n1');
  await swarm.plane.run(19_000);
  assert.deepEqual(swarm.spread('web'), [2, 6]);
  await swarm.plane.run(4_000);
  assert.deepEqual(swarm.spread('web'), [0, 8]);
});

for (const [what, fields] of [
  ['a host port', spec(1, { endpoint: HOST_PORT })],
  ['a writable bind mount', spec(1, {}, mounting({ type: 0, source: '/srv' }))],
  [
    'a writable local volume',
    spec(
      1,
      { update: { order: 1 } },
      mounting({ volumeOptions: { labels: { 'swarm.volume.policy': 'prefer' } } }),
    ),
  ],
] as const) {
  test(`a task with ${what} stops first, and only once it has another place`, async (t) => {
    const swarm = await Swarm.start(t, 1);
    await swarm.create('db', fields);
    await swarm.drain('n1');
    await swarm.plane.run(120_000);
    assert.deepEqual(swarm.spread('db'), [1]);
    assert.match(swarm.blockers('n1'), /^db\.1: no other node can take it: no suitable node/);
    await swarm.plane.addNode('n2');
    assert.deepEqual(await swarm.watch('db', () => swarm.spread('db')[1] === 1), [0, 1]);
    await swarm.watch('db', () => swarm.isDrained('n1'));
  });
}

test('a pinned task blocks, restarts in place, and keeps the global tasks running', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('db', spec(1, {}, PINNED));
  await swarm.create('web', spec(1));
  await swarm.create('agent', global());
  await swarm.addNode('n2');
  await swarm.drain('n1');
  await swarm.plane.run(10_000);
  swarm.plane.nodes[0]?.engine.exit(swarm.running('db')[0]?.id ?? '', 1);
  await swarm.plane.run(10_000);
  const spreads = ['db', 'web', 'agent'].map((name) => swarm.spread(name).join());
  assert.deepEqual(spreads, ['1,0', '0,1', '1,1']);
  assert.equal(swarm.blockers('n1'), 'db.1: pinned to this node by volume data');

  await swarm.plane.control.removeService({ id: swarm.service('db').id });
  await swarm.watch('agent', () => swarm.isDrained('n1'));
  assert.deepEqual(swarm.spread('agent'), [0, 1]);
});

test('a failing replacement leaves the old task running, and is tried again', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('web', spec(2));
  const { engine } = await swarm.addNode('n2');
  engine.startError = new Error('no such device');
  await swarm.drain('n1');
  await swarm.plane.run(10_000);
  assert.match(swarm.blockers('n1'), /^web\.1: its replacement failed: .*no such device/);
  assert.deepEqual(swarm.spread('web'), [2, 0]);
  assert.equal(swarm.tasks('web').length, 3);
  engine.startError = undefined;
  assert.deepEqual(await swarm.watch('web', () => swarm.isDrained('n1')), [2, 3]);
});

test('activating the node cancels the drain, and availability drain forces it', async (t) => {
  const swarm = await Swarm.start(t, 1);
  await swarm.create('web', spec(2, {}, { placement: { maxReplicas: 2 } }));
  const before = swarm.tasks('web').map(({ id }) => id);
  await swarm.drain('n1');
  await swarm.plane.run(1_000);
  await swarm.setAvailability('n1', Availability.ACTIVE);
  await swarm.plane.run(5_000);
  assert.equal(swarm.drainStatus('n1').State, 'none');
  assert.deepEqual(
    swarm
      .tasks('web')
      .map(({ id }) => id)
      .sort(),
    before.sort(),
  );

  await swarm.drain('n1');
  await swarm.plane.run(1_000);
  await swarm.setAvailability('n1', Availability.DRAIN);
  await swarm.watch('web', () => swarm.isDrained('n1'));
  assert.deepEqual(swarm.spread('web'), [0]);
  assert.equal(swarm.tasks('web').filter(isRunnable).length, 2);
});

test('a drain and an update share one budget', async (t) => {
  const swarm = await Swarm.start(t, 6);
  await swarm.create('web', spec(4, { endpoint: HOST_PORT }));
  const nodeId = swarm.running('web').find(({ slot }) => slot === 4)?.nodeId ?? '';
  await swarm.drain(nodeId);
  await swarm.update('web', withImage('new'));
  const isUpdated = () => swarm.service('web').updateStatus?.state === UpdateState.COMPLETED;
  assert.deepEqual(await swarm.watch('web', () => isUpdated() && swarm.isDrained(nodeId)), [3, 4]);
});

test('a preview accounts for the capacity that earlier moves take', async (t) => {
  const swarm = await Swarm.start(t, 2);
  await swarm.create('web', spec(4, {}, { placement: { maxReplicas: 3 } }));
  const { store } = swarm.plane;
  const nodes = finish(loadNodes((read) => store.view(read))).value.slice(1);
  const steps = store.view((tx) => drainSteps(tx, swarm.node('n1'), { moveVolumes: false, nodes }));
  assert.deepEqual(
    steps.map(({ State }) => State),
    ['waiting', 'blocked'],
  );
  assert.equal(steps[0]?.Message, 'to n2');
});

/** Creates a service on n1 and then drops its constraint, which restarts no task. */
async function createAndUnconstrain(swarm: Swarm, name: string, replicas: number, task = {}) {
  const placement = { constraints: ['node.id==n1'] };
  await swarm.create(name, spec(replicas, {}, { ...task, placement }));
  await swarm.update(name, (old) => ({
    ...old,
    task: old.task && { ...old.task, placement: undefined },
  }));
  await swarm.plane.run(3_000);
}

test("a drain plans with the service's constraints, not those that a task started with", async (t) => {
  const swarm = await Swarm.start(t, 2);
  await createAndUnconstrain(swarm, 'web', 1);
  await createAndUnconstrain(swarm, 'db', 1, PINNED);
  const { store } = swarm.plane;
  const nodes = finish(loadNodes((read) => store.view(read))).value.slice(1);
  const steps = store.view((tx) => drainSteps(tx, swarm.node('n1'), { moveVolumes: true, nodes }));
  assert.deepEqual(
    steps.map(({ Message }) => Message),
    ['to n2', 'to n2'],
  );
});

test("a rebalance plans with the service's constraints too", async (t) => {
  const swarm = await Swarm.start(t, 2);
  await createAndUnconstrain(swarm, 'web', 2);
  await swarm.rebalance();
  await swarm.plane.run(10_000);
  assert.deepEqual(swarm.spread('web'), [1, 1]);
});
