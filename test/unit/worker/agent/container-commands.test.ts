import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { deferred } from '../../../../common/async/deferred.ts';
import {
  Sidecar_Completion as Completion,
  RestartPolicy_RestartCondition as Condition,
  Mount_MountType as MountType,
} from '../../../../proto/gen/swarm/specs.ts';
import { TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const MAIN = {
  image: 'main',
  stopGracePeriod: { seconds: 1 },
  mounts: [{ type: MountType.VOLUME, source: 'data', target: '/data' }],
  labels: { 'swarm.container.pre-stop': 'true', 'swarm.container.post-start': 'true' },
  enabledOptions: ['pre-stop', 'post-start'],
};
const SIDECAR = { name: 'side', container: { image: 'side' }, completion: Completion.ALLOWED };

async function setUp(
  t: TestContext,
  { condition = Condition.ANY, desiredState = TaskState.RUNNING, more = {} } = {},
) {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  const { engine, manager } = world;
  const runtime = { $case: 'container' as const, container: { ...MAIN, ...more } };
  const spec = { runtime, restart: { condition }, sidecars: { items: [SIDECAR] } };
  const settle = () => world.run(2_000);
  const assign = async (id: string) => {
    await manager.put({ tasks: [task(id, 'n1', { spec, desiredState })] });
    await settle();
  };
  await assign('t1');
  const [main = '', side = ''] = engine.containers.keys();
  engine.calls.length = 0;
  engine.onStart = ({ config }) => void engine.calls.push(`start ${config.Image}`);
  const status = (id = 't1') => manager.task(id).status;
  /** The task's state and reason, and its containers' states. */
  const summary = async () => {
    await settle();
    const { state = 0, reason } = status() ?? {};
    const containers = engine
      .api()
      .list('t1')
      .map((one) => one.state.status);
    return [TaskState[state], reason ? TaskReason[reason] : [], containers].flat().join(' ');
  };
  return { world, engine, commands: engine.commands, main, side, assign, settle, status, summary };
}

test('concurrent restarts run the stop and the start of the task once, without a manager', async (t) => {
  const { world, engine, commands, main, side, summary } = await setUp(t);
  world.cutLine();
  for (const ids of [[main, side, main], [side]]) {
    await Promise.all([...ids.map((id) => commands.restart(id, { timeout: 7 })), world.run(100)]);
    assert.equal(
      engine.calls.splice(0).join(),
      'drain side,drain main,pre-stop main,stop t1 7,stop t1 7,start main,post-start main,start side,admit main',
    );
  }
  world.mendLine();
  await world.run(20_000);
  assert.equal(await summary(), 'RUNNING running running');
  engine.exit(main, 1);
  assert.equal(await summary(), 'FAILED EXITED exited exited');
});

test('a task restarts before it is healthy, and reports a restart until it is healthy again', async (t) => {
  const more = { healthcheck: { test: ['CMD', 'true'] } };
  const { engine, commands, main, summary } = await setUp(t, { more });
  for (const meanwhile of ['STARTING', 'RUNNING RESTARTING']) {
    await commands.restart(main);
    await commands.restart(main);
    assert.equal(await summary(), `${meanwhile} running running`);
    engine.health(main, 'healthy');
    assert.equal(await summary(), 'RUNNING running running');
  }
});

test('the next daemon finishes a restart', async (t) => {
  const { world, engine, commands, main, summary } = await setUp(t);
  engine.hangsIn = 'start';
  const request = assert.rejects(commands.restart(main), /daemon stopped/);
  assert.equal(await summary(), 'RUNNING RESTARTING exited exited');
  engine.hangsIn = undefined;
  await world.restartAgent();
  await request;
  assert.equal(await summary(), 'RUNNING running running');
});

test('a task that is told to stop during its restart does not start again', async (t) => {
  const { world, engine, commands, main, settle, summary } = await setUp(t);
  const stop = deferred();
  engine.slowStop = stop.promise;
  const request = assert.rejects(commands.restart(main), /its task has ended/);
  await world.manager.store.update((tx) =>
    tx.update('task', { ...world.manager.task('t1'), desiredState: TaskState.SHUTDOWN }),
  );
  await settle();
  stop.resolve();
  assert.equal(await summary(), 'SHUTDOWN exited exited');
  await request;
  await assert.rejects(commands.start(main), /swarmctl service update --force web/);
});

test('a failed start fails the request and the task, and a bad signal only the request', async (t) => {
  const { engine, commands, main, summary } = await setUp(t);
  await assert.rejects(commands.restart(main, { signal: 'NOSUCH' }), /signal/i);
  assert.equal(await summary(), 'RUNNING running running');
  engine.startError = new Error('no such command');
  await assert.rejects(commands.restart(main), /no such command/);
  assert.equal(await summary(), 'FAILED exited exited');
  await assert.rejects(commands.restart(main), /its task has ended/);
});

test('a restart creates a pruned sidecar again, or leaves the task running', async (t) => {
  const { engine, commands, main, side, summary } = await setUp(t);
  engine.exit(side, 0);
  await assert.rejects(commands.start(side), /restart the container instead/);
  await engine.api().remove(side, { force: false, volumes: false });
  engine.images['side'] = { local: true, createError: new Error('disk full') };
  await assert.rejects(commands.restart(main), /disk full/);
  assert.equal(await summary(), 'RUNNING running');
  engine.images['side'] = { local: true };
  await commands.restart(main);
  assert.equal(await summary(), 'RUNNING running running');
});

test('no command starts a prepared task', async (t) => {
  const { commands, main, summary } = await setUp(t, { desiredState: TaskState.READY });
  await assert.rejects(commands.start(main), /swarmctl why web/);
  await assert.rejects(commands.restart(main), /swarmctl why web/);
  assert.equal(await summary(), 'READY created created');
});

test('a task without ports reports a pause', async (t) => {
  const { engine, main, summary } = await setUp(t);
  await engine.api().pause(main);
  assert.equal(await summary(), 'RUNNING PAUSED paused running');
  await engine.api().unpause(main);
  assert.equal(await summary(), 'RUNNING running running');
});

for (const [condition, expected] of [
  [Condition.ANY, 'exited'],
  [Condition.NONE, 'running'],
] as const) {
  test(`a container that 0.4.0 left unmanaged is ${expected} under the restart condition ${Condition[condition]}`, async (t) => {
    const { world, engine, main, assign, settle, status, summary } = await setUp(t, { condition });
    engine.exit(main, 143);
    await settle();
    await engine.api().startContainer(main);
    await world.manager.store.update((tx) =>
      tx.update('task', { ...world.manager.task('t1'), desiredState: TaskState.SHUTDOWN }),
    );
    await assign('t2');
    assert.match(
      status('t2')?.message ?? '',
      /container 0{12} \(web.*t1\), which writes to volume data/,
    );
    await world.restartAgent();
    assert.equal(await summary(), `FAILED EXITED ${expected} exited`);
    assert.equal(status('t2')?.state === TaskState.RUNNING, expected === 'exited');
  });
}
