import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { Dispatcher } from '../../../../manager/nodes/dispatcher/dispatcher.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeDescription, NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { Reporter } from '../../../../worker/agent/reports/reporter.ts';
import { member } from '../../manager/control-fixture.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

async function change(world: AgentWorld, id: string, fields: Partial<Task>): Promise<void> {
  await world.manager.store.update((tx) => {
    tx.update('task', { ...world.manager.task(id), ...fields });
  });
}

function withContainer(container: object) {
  return {
    spec: {
      runtime: { $case: 'container' as const, container: { image: 'busybox', ...container } },
    },
  };
}

test('an assigned task runs within 100 ms, is in its service, and is reported', async () => {
  const world = await AgentWorld.start();
  assert.equal(world.manager.node('n1').status?.state, NodeState.READY);
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  const took = await world.reaches('t1', TaskState.RUNNING);
  assert.ok(took <= 100, `${took} ms`);
  const { status } = world.manager.task('t1');
  assert.equal(status?.container?.containerId, world.engine.ofTask('t1')?.id);
  assert.equal(status?.container?.pid, 4001);
  assert.equal(status?.message, 'started');
  assert.equal(status?.container?.ready, undefined);
  assert.deepEqual(world.netCalls, ['enable t1']);
  assert.equal(world.engine.created[0]?.name, 'web.1.t1');
  await world.agent.stop({ leave: false });
});

test('a running task tells the size of an image that no registry has', async () => {
  const world = await AgentWorld.start();
  const image = `mine@sha256:${'1'.repeat(64)}`;
  world.engine.images = { [image]: { local: true, localOnlyBytes: 5e6 } };
  await world.manager.put({ tasks: [task('t1', 'n1', withContainer({ image }))] });
  await world.reaches('t1', TaskState.RUNNING);
  assert.equal(world.manager.task('t1').status?.container?.homemadeImageBytes, 5e6);
  await world.agent.stop({ leave: false });
});

test('a task that is not wanted yet waits in READY', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1', { desiredState: TaskState.READY })] });
  await world.reaches('t1', TaskState.READY);
  await world.run(1_000);
  assert.equal(world.engine.ofTask('t1')?.state.status, 'created');
  await change(world, 't1', { desiredState: TaskState.RUNNING });
  await world.reaches('t1', TaskState.RUNNING);
  await world.agent.stop({ leave: false });
});

test('a task that ends is complete or failed, by its exit code', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1'), task('t2', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.reaches('t2', TaskState.RUNNING);
  world.engine.exit('t1', 0);
  world.engine.exit('t2', 3);
  await world.reaches('t1', TaskState.COMPLETE);
  await world.reaches('t2', TaskState.FAILED);
  const { status } = world.manager.task('t2');
  assert.equal(status?.err, 'task: non-zero exit (3)');
  assert.equal(status?.container?.exitCode, 3);
  assert.equal(world.manager.task('t1').status?.message, 'finished');
  await world.agent.stop({ leave: false });
});

test('a container whose sandbox is gone while it starts ends by its exit code', async () => {
  const world = await AgentWorld.start();
  world.enableError = new SwarmError('SWM_NOT_FOUND', 'container t1 has no network sandbox');
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.STARTING);
  await world.run(1_000);
  assert.equal(world.manager.task('t1').status?.state, TaskState.STARTING);
  world.engine.exit('t1', 0);
  await world.reaches('t1', TaskState.COMPLETE);
  await world.agent.stop({ leave: false });
});

test('a task that fails before it is ready is never reported as running', async () => {
  const world = await AgentWorld.start();
  const healthcheck = { test: ['CMD', 'true'] };
  await world.manager.put({ tasks: [task('t1', 'n1', withContainer({ healthcheck }))] });
  await world.reaches('t1', TaskState.STARTING);
  await world.run(1_000);
  world.engine.exit('t1', 3);
  await world.reaches('t1', TaskState.FAILED);
  // The message is that of the last state before the failure.
  const { message, err, container } = world.manager.task('t1').status ?? {};
  assert.deepEqual([message, err, container?.exitCode], ['starting', 'task: non-zero exit (3)', 3]);
  await world.agent.stop({ leave: false });
});

test('a task that exits with 0 before it is ready is never reported as running', async (t) => {
  const world = await AgentWorld.start();
  const healthcheck = { test: ['CMD', 'true'] };
  await world.manager.put({ tasks: [task('t1', 'n1', withContainer({ healthcheck }))] });
  await world.reaches('t1', TaskState.STARTING);
  await world.run(1_000);
  const report = t.mock.method(Reporter.prototype, 'add');
  world.engine.exit('t1', 0);
  await world.reaches('t1', TaskState.COMPLETE);
  assert.deepEqual(
    report.mock.calls.map(({ arguments: [, status] }) => TaskState[status.state]),
    ['COMPLETE'],
  );
  await world.agent.stop({ leave: false });
});

test('assignments are applied when the disk is too full to store them', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  world.db.putTask = () => Promise.reject(new Error('No space left on device'));
  await change(world, 't1', { desiredState: TaskState.SHUTDOWN });
  await world.reaches('t1', TaskState.SHUTDOWN);
  await world.agent.stop({ leave: false });
});

test('the service is drained before the stop signal is sent', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({
    tasks: [task('t1', 'n1', withContainer({ stopGracePeriod: { seconds: 7 } }))],
  });
  await world.reaches('t1', TaskState.RUNNING);
  let drained = () => {};
  world.drain = () => new Promise((resolve) => (drained = resolve));
  await change(world, 't1', { desiredState: TaskState.SHUTDOWN });
  await world.run(500);
  assert.deepEqual(world.netCalls, ['enable t1', 'disable t1']);
  assert.deepEqual(world.engine.calls, []);
  drained();
  await world.reaches('t1', TaskState.SHUTDOWN);
  assert.deepEqual(world.engine.calls, ['stop t1 7']);
  assert.ok(world.engine.ofTask('t1'), 'the container stays, for its logs, until the task goes');
  await world.manager.store.update((tx) => tx.remove('task', 't1'));
  await world.run(100);
  assert.equal(world.engine.ofTask('t1'), undefined);
  assert.equal(world.db.tasks.size, 0);
  await world.agent.stop({ leave: false });
});

test('a running task that is removed is stopped gently first', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.manager.store.update((tx) => tx.remove('task', 't1'));
  await world.run(100);
  assert.deepEqual(world.engine.calls, ['stop t1 10', 'remove t1']);
  await world.agent.stop({ leave: false });
});

test('with a health check the task runs, and serves, once it is healthy', async () => {
  const world = await AgentWorld.start();
  const healthcheck = { test: ['CMD', 'true'] };
  await world.manager.put({ tasks: [task('t1', 'n1', withContainer({ healthcheck }))] });
  await world.reaches('t1', TaskState.STARTING);
  await world.run(5_000);
  assert.equal(world.manager.task('t1').status?.state, TaskState.STARTING);
  assert.deepEqual(world.netCalls, []);
  world.engine.health('t1', 'healthy');
  await world.reaches('t1', TaskState.RUNNING);
  assert.deepEqual(world.netCalls, ['enable t1']);
  assert.equal(world.manager.task('t1').status?.container?.ready, true);
  world.engine.failProbe('t1', 7, 'connection\nrefused\n');
  world.engine.health('t1', 'unhealthy');
  await world.reaches('t1', TaskState.FAILED);
  assert.equal(
    world.manager.task('t1').status?.err,
    'unhealthy container: health check exited with 7: connection refused',
  );
  assert.deepEqual(world.engine.calls, ['stop t1 10']);
  await world.agent.stop({ leave: false });
});

test('an OOM kill is reported, whether or not the container survives it', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  world.engine.oomKill('t1');
  await world.run(500);
  const oomKill = 'OOM kill (out of memory, no limit)';
  const { state, message } = world.manager.task('t1').status ?? {};
  assert.deepEqual([state, message], [TaskState.RUNNING, oomKill]);
  world.engine.exit('t1', 137);
  await world.reaches('t1', TaskState.FAILED);
  assert.equal(world.manager.task('t1').status?.err, `${oomKill}: task: non-zero exit (137)`);
  await world.agent.stop({ leave: false });
});

test('a task that turns unhealthy while it starts has failed', async () => {
  const world = await AgentWorld.start();
  const healthcheck = { test: ['CMD', 'false'] };
  await world.manager.put({ tasks: [task('t1', 'n1', withContainer({ healthcheck }))] });
  await world.reaches('t1', TaskState.STARTING);
  world.engine.health('t1', 'unhealthy');
  await world.reaches('t1', TaskState.FAILED);
  await world.agent.stop({ leave: false });
});

test('an image that cannot be had rejects the task, one that is here does not', async () => {
  const world = await AgentWorld.start();
  const pullError = new SwarmError('SWM_UNAVAILABLE', 'registry: connection refused');
  world.engine.images = { here: { local: true, pullError }, gone: { pullError } };
  await world.manager.put({
    tasks: [
      task('t1', 'n1', withContainer({ image: 'here' })),
      task('t2', 'n1', withContainer({ image: 'gone' })),
    ],
  });
  await world.reaches('t1', TaskState.RUNNING);
  await world.reaches('t2', TaskState.REJECTED);
  assert.equal(world.manager.task('t2').status?.err, 'registry: connection refused');
  await world.agent.stop({ leave: false });
});

test('a stored task whose templates are over a limit is rejected with the reason', async () => {
  const world = await AgentWorld.start();
  const wide = 'A={{printf "%10000d" 1}}';
  await world.manager.put({
    tasks: [
      task('t1', 'n1', withContainer({ env: ['A={{printf "%20000d" 1}}'] })),
      task('t2', 'n1', withContainer({ env: Array(2_000).fill(wide) })),
      task('t3', 'n1', withContainer({ env: [wide] })),
    ],
  });
  await world.reaches('t3', TaskState.RUNNING);
  for (const [id, reason] of [
    ['t1', /printf: 20000 characters is over/],
    ['t2', /all templates of a task/],
  ] as const) {
    await world.reaches(id, TaskState.REJECTED);
    assert.match(world.manager.task(id).status?.err ?? '', reason);
    assert.equal(world.engine.ofTask(id), undefined);
  }
  await world.agent.stop({ leave: false });
});

test('a runtime that is away is tried again', async () => {
  const world = await AgentWorld.start();
  world.engine.startError = new SwarmError('SWM_UNAVAILABLE', 'containerd is not there');
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.run(5_000);
  assert.equal(world.manager.task('t1').status?.state, TaskState.STARTING);
  world.engine.startError = undefined;
  await world.reaches('t1', TaskState.RUNNING, 10_000);
  await world.agent.stop({ leave: false });
});

test('running tasks survive a restart of the daemon and are taken over', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1'), task('t2', 'n1')] });
  await world.reaches('t2', TaskState.RUNNING);
  const before = world.engine.ofTask('t1')?.id;
  await world.restartAgent();
  world.engine.exit('t2', 1);
  await world.reaches('t2', TaskState.FAILED);
  assert.equal(world.engine.ofTask('t1')?.id, before);
  assert.equal(world.engine.ofTask('t1')?.state.status, 'running');
  assert.equal(world.engine.created.length, 2);
  await world.agent.stop({ leave: false });
});

test('a task that did not run yet goes on with its container after a restart', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1', { desiredState: TaskState.READY })] });
  await world.reaches('t1', TaskState.READY);
  const before = world.engine.ofTask('t1')?.id;
  await world.restartAgent();
  await change(world, 't1', { desiredState: TaskState.RUNNING });
  await world.reaches('t1', TaskState.RUNNING, 10_000);
  assert.equal(world.engine.ofTask('t1')?.id, before);
  assert.equal(world.engine.created.length, 1);
  await world.agent.stop({ leave: false });
});

test('a container that ended while the daemon was away is reported', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.agent.stop({ leave: false });
  world.engine.exit('t1', 9);
  await world.restartAgent();
  await world.reaches('t1', TaskState.FAILED);
  await world.agent.stop({ leave: false });
});

test('tasks go on without managers, and what happened is told afterwards', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1'), task('t2', 'n1')] });
  await world.reaches('t2', TaskState.RUNNING);
  world.cutLine();
  await world.run(60_000);
  assert.equal(world.manager.node('n1').status?.state, NodeState.DOWN);
  assert.equal(world.engine.ofTask('t1')?.state.status, 'running');
  world.engine.exit('t2', 1);
  await world.restartAgent();
  await world.run(1_000);
  assert.equal(world.engine.ofTask('t1')?.state.status, 'running');
  world.mendLine();
  await world.reaches('t2', TaskState.FAILED, 20_000);
  assert.equal(world.manager.node('n1').status?.state, NodeState.READY);
  await world.agent.stop({ leave: false });
});

test('the agent finds a new leader, and tells it what it knows', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.newLeader();
  const took = await world.manager.clock.until(
    () => world.manager.node('n1').status?.state === NodeState.READY,
    2_000,
    10,
  );
  assert.ok(took < 1_000, `${took} ms`);
  world.engine.exit('t1', 1);
  await world.reaches('t1', TaskState.FAILED);
  await world.agent.stop({ leave: false });
});

test('containers of tasks that are gone are swept away', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.agent.stop({ leave: false });
  await world.manager.store.update((tx) => tx.remove('task', 't1'));
  await world.db.remove('t1');
  await world.restartAgent();
  await world.run(1_000);
  assert.equal(world.engine.containers.size, 0);
  await world.agent.stop({ leave: false });
});

test('the address of the manager that serves is kept, though managers advertise others', async () => {
  const world = await AgentWorld.start();
  const { members } = world.manager;
  members.list = [{ ...member(1, 'm1'), addr: '10.0.0.1:2377' }];
  members.changed();
  await world.run(1_000);
  assert.deepEqual(world.peers.map(({ addr }) => addr).sort(), ['10.0.0.1:2377', 'manager:2377']);
  await world.agent.stop({ leave: false });
});

test('a node that leaves without a session says so to whom it can', async () => {
  const world = await AgentWorld.start();
  world.cutLine();
  await world.run(0);
  world.mendLine();
  await world.agent.stop({ leave: true });
  const { state, message } = world.manager.node('n1').status ?? {};
  assert.deepEqual([state, message], [NodeState.DOWN, 'node left']);
});

test('a node that leaves takes its tasks down and is down at once', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.agent.stop({ leave: true });
  assert.equal(world.manager.node('n1').status?.state, NodeState.DOWN);
  assert.equal(world.engine.containers.size, 0);
  assert.equal(world.db.tasks.size, 0);
});

test('a new description is told with a new session', async () => {
  const world = await AgentWorld.start();
  world.agent.describe(NodeDescription.fromPartial({ hostname: 'renamed' }));
  await world.run(100);
  assert.equal(world.manager.node('n1').description?.hostname, 'renamed');
  await world.agent.stop({ leave: false });
});

test('an agent reports the cause of an error without the hidden value', async (t) => {
  const world = await AgentWorld.start();
  const reports = t.mock.method(Dispatcher.prototype, 'updateTaskStatus');
  await world.manager.put({ tasks: [task('t1', 'n1', withContainer({ env: ['A={{.canary}}'] }))] });
  await world.reaches('t1', TaskState.REJECTED);
  const sent = JSON.stringify(reports.mock.calls.map((call) => call.arguments[2]));
  assert.match(sent, /the value of A cannot be expanded: it uses a field that does not exist/);
  assert.doesNotMatch(sent, /canary/);
  await world.agent.stop({ leave: false });
});

test('a task without a runtime is rejected', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1', { spec: {} })] });
  await world.reaches('t1', TaskState.REJECTED);
  assert.equal(world.manager.task('t1').status?.message, 'resolving controller failed');
  await world.agent.stop({ leave: false });
});

for (const call of ['create', 'start'] as const) {
  test(`a task that waits for a mount in ${call} can be shut down`, async () => {
    const world = await AgentWorld.start();
    world.engine.hangsIn = call;
    await world.manager.put({ tasks: [task('t1', 'n1')] });
    await world.reaches('t1', call === 'create' ? TaskState.PREPARING : TaskState.STARTING);
    await change(world, 't1', { desiredState: TaskState.SHUTDOWN });
    await world.reaches('t1', TaskState.SHUTDOWN);
    await world.agent.stop({ leave: false });
  });
}
