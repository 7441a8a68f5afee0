import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const spec = (seconds: number) => ({
  spec: {
    runtime: {
      $case: 'container' as const,
      container: { image: 'busybox', stopGracePeriod: { seconds } },
    },
  },
});

async function withTwoTasks(): Promise<AgentWorld> {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1', spec(7)), task('t2', 'n1', spec(300))] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.reaches('t2', TaskState.RUNNING);
  return world;
}

function gate(): { opened: Promise<void>; open: () => void } {
  let open = () => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open };
}

const stops = ({ engine }: AgentWorld) => engine.calls.filter((call) => call.startsWith('stop'));

test('a host shutdown drains, stops and reports each task, and then marks the node down', async () => {
  const world = await withTwoTasks();
  const state = () => world.manager.node('n1').status?.state;
  const [drain, others] = [gate(), gate()];
  world.drain = () => drain.opened;
  const done = world.agent.shutDown(others.opened);
  await world.run(100);
  assert.equal(state(), NodeState.DISCONNECTED);
  assert.deepEqual(world.netCalls.slice(2), ['disable t1', 'disable t2']);
  assert.deepEqual(stops(world), []);

  drain.open();
  await world.reaches('t1', TaskState.SHUTDOWN, 100);
  await world.reaches('t2', TaskState.SHUTDOWN, 100);
  assert.deepEqual(stops(world), ['stop t1 7', 'stop t2 300']);

  await world.manager.put({ tasks: [task('late', 'n1')] });
  await world.newLeader();
  await world.run(20_000);
  assert.equal(world.engine.ofTask('late'), undefined);
  assert.equal(state(), NodeState.DISCONNECTED, 'standalone containers are still stopping');

  others.open();
  await world.run(100);
  await done;
  assert.equal(state(), NodeState.DOWN);
  await world.restartAgent();
  await world.reaches('late', TaskState.RUNNING);
  assert.equal(state(), NodeState.READY);
  await world.agent.stop({ leave: false });
});

test('a host shutdown needs no manager, and its tasks are reported after the boot', async () => {
  const world = await withTwoTasks();
  world.cutLine();
  const done = world.agent.shutDown(Promise.resolve());
  await world.run(6_100);
  await done;
  assert.equal(stops(world).length, 2);
  world.mendLine();
  await world.restartAgent();
  await world.reaches('t1', TaskState.SHUTDOWN);
  await world.agent.stop({ leave: false });
});

test('the end of a host shutdown reaches a leader that changes at that moment', async () => {
  const world = await withTwoTasks();
  const others = gate();
  const done = world.agent.shutDown(others.opened).then(() => world.agent.stop({ leave: false }));
  await world.run(1_000);
  const { heartbeat } = world.dispatcher;
  world.dispatcher.heartbeat = (...call) => {
    const old = world.dispatcher;
    void world.newLeader();
    return heartbeat.apply(old, call);
  };
  others.open();
  await world.run(3_100);
  await done;
  assert.equal(world.manager.node('n1').status?.state, NodeState.DOWN);
});

test('a shutdown report that the managers refuse is logged with their reason', async () => {
  const world = await withTwoTasks();
  world.dispatcher.heartbeat = () => {
    throw new SwarmError('SWM_UNAVAILABLE', 'no quorum');
  };
  const done = world.agent.shutDown(Promise.resolve());
  await world.run(6_500);
  await done;
  assert.match(world.warnings.find((line) => line.includes('the shutdown')) ?? '', /no quorum/);
  await world.agent.stop({ leave: false });
});
