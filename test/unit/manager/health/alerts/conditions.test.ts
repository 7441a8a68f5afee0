import assert from 'node:assert/strict';
import { test } from 'node:test';
import { activeAlerts } from '../../../../../manager/health/alerts/active-alerts.ts';
import { noteCondition } from '../../../../../manager/nodes/dispatcher/reports/node-condition.ts';
import { Session } from '../../../../../manager/nodes/dispatcher/session.ts';
import {
  NodeSpec_Availability as Availability,
  RestartPolicy_RestartCondition as Restart,
} from '../../../../../proto/gen/swarm/specs.ts';
import { Stack, Stack_State as StackState } from '../../../../../proto/gen/swarm/stacks.ts';
import {
  NodeState,
  TaskState,
  TaskStatus,
  UpdateStatus_UpdateState as UpdateState,
  UpdateStatus,
} from '../../../../../proto/gen/swarm/types.ts';
import { AlertWorld } from './alert-world.ts';

const EXIT = 'task: non-zero exit (3)';
const replicas = (count: number) =>
  ({ spec: { mode: { $case: 'replicated', replicated: { replicas: count } } } }) as const;
const run = (world: AlertWorld, id: string) =>
  world.patch('task', id, {
    status: TaskStatus.fromPartial({
      state: TaskState.RUNNING,
      timestamp: new Date(world.clock.now()),
    }),
  });

test('a node that is down, but not one that blinks or was drained', async (t) => {
  const world = await AlertWorld.start(t);
  await world.nodes(['drained'], () => ({
    spec: { availability: Availability.DRAIN },
    status: { state: NodeState.DOWN },
  }));
  for (let i = 0; i < 3; i++) {
    await world.setNode('a', NodeState.DOWN);
    await world.after(20);
    await world.setNode('a', NodeState.READY);
    assert.deepEqual(await world.after(5), []);
  }
  await world.setNode('a', NodeState.DOWN);
  await world.after(35);
  await world.setNode('a', NodeState.UNKNOWN);
  assert.deepEqual(await world.after(100), ['firing node-down a']);
  await world.setNode('a', NodeState.READY);
  assert.deepEqual(await world.after(35), ['firing node-down a', 'resolved node-down a']);
});

test('a crash loop is one alert, which ends when a task stays up', async (t) => {
  const world = await AlertWorld.start(t);
  await world.service('web');
  await world.failed('web', EXIT);
  await world.failed('web', EXIT);
  const id = await world.task('web', { status: { state: TaskState.READY } });
  assert.deepEqual(await world.after(200), ['firing crash-loop web']);
  assert.match(world.requests[0]!.notification.text, /web\.1 on a exited with code 3/);
  await run(world, id);
  assert.deepEqual(await world.after(120), ['firing crash-loop web', 'resolved crash-loop web']);
});

test('a task that fails twice and recovers is no alert', async (t) => {
  const world = await AlertWorld.start(t);
  await world.service('web');
  await world.failed('web', EXIT);
  await world.failed('web', EXIT);
  await world.task('web');
  assert.deepEqual(await world.after(900), []);
});

test('a slow rollout that always lacks a replica is no alert, until a slot is stuck', async (t) => {
  const world = await AlertWorld.start(t);
  await world.service('web', replicas(5));
  const ids: string[] = [];
  for (let slot = 1; slot <= 5; slot++) ids.push(await world.task('web', { slot }));
  const replace = async (index: number) => {
    const id = await world.task('web', { slot: index + 1, status: { state: TaskState.PREPARING } });
    await world.patch('task', ids[index]!, { desiredState: TaskState.SHUTDOWN });
    return id;
  };
  for (let index = 0; index < 4; index++) {
    const id = await replace(index);
    assert.deepEqual(await world.after(300), []);
    await run(world, id);
  }
  await replace(4);
  assert.deepEqual(await world.after(610), ['firing below-replicas web']);
});

test('an unschedulable replica, until the service is removed', async (t) => {
  const world = await AlertWorld.start(t);
  await world.service('web', replicas(2));
  await world.task('web');
  await world.task('web', {
    slot: 2,
    nodeId: '',
    status: { state: TaskState.PENDING, err: 'no suitable node' },
  });
  assert.deepEqual(await world.after(100), []);
  const listed = () => activeAlerts({ clock: world.clock, view: (read) => world.store.view(read) });
  assert.deepEqual(
    (await listed()).map(({ status }) => status),
    ['detected'],
  );
  assert.deepEqual(await world.after(30), ['firing below-replicas web']);
  assert.deepEqual(
    (await listed()).map(({ status }) => status),
    ['firing'],
  );
  assert.match(world.requests[0]!.notification.text, /1\/2 tasks running: web\.2/);
  await world.store.update((tx) => tx.remove('service', 'webid'));
  await world.failover();
  assert.equal((await world.after(70)).at(-1), 'resolved below-replicas web');
});

test('a paused update fires until an update completes', async (t) => {
  const world = await AlertWorld.start(t);
  await world.service('web', { ...replicas(0), updateStatus: { state: UpdateState.PAUSED } });
  const set = (state: UpdateState) =>
    world.patch('service', 'webid', { updateStatus: UpdateStatus.fromPartial({ state }) });
  await world.after(10);
  await set(UpdateState.UPDATING);
  assert.deepEqual(await world.after(100), ['firing update-failed web']);
  await set(UpdateState.COMPLETED);
  assert.equal((await world.after(10)).at(-1), 'resolved update-failed web');
});

test('an automatic rollback that completes at once is still reported', async (t) => {
  const world = await AlertWorld.start(t);
  await world.failed('web', EXIT, { specVersion: { index: 2 } });
  await world.task('web');
  await world.service('web', {
    updateStatus: {
      state: UpdateState.ROLLBACK_COMPLETED,
      failedTaskId: 'task1',
      completedAt: new Date(world.clock.now()),
    },
  });
  assert.deepEqual(await world.after(100), [
    'firing update-failed web',
    'resolved update-failed web',
  ]);
});

test("a stack's failed deploy stands for its services' updates", async (t) => {
  const world = await AlertWorld.start(t);
  const stack = Stack.fromPartial({
    id: 's',
    spec: { annotations: { name: 'shop' } },
    state: StackState.FAILED,
  });
  await world.store.update((tx) => tx.create('stack', stack));
  const annotations = { name: 'web', labels: { 'com.docker.stack.namespace': 'shop' } };
  await world.service('web', {
    spec: { ...replicas(0).spec, annotations },
    updateStatus: { state: UpdateState.PAUSED },
  });
  await world.after(10);
  await world.patch('stack', 's', { state: StackState.DEPLOYING });
  assert.deepEqual(await world.after(100), ['firing deploy-failed shop']);
  await world.patch('service', 'webid', { updateStatus: undefined });
  await world.patch('stack', 's', { state: StackState.DEPLOYED });
  assert.deepEqual(await world.after(10), [
    'firing deploy-failed shop',
    'resolved deploy-failed shop',
  ]);
});

test('a failed job fires until a run succeeds', async (t) => {
  const world = await AlertWorld.start(t);
  const mode = {
    $case: 'replicatedJob',
    replicatedJob: { totalCompletions: 1, maxConcurrent: 1 },
  } as const;
  await world.service('job', { spec: { mode }, jobStatus: {} });
  await world.failed('job', EXIT, { spec: { restart: { condition: Restart.NONE } } });
  await world.after(10);
  await world.patch('service', 'jobid', { jobStatus: { jobIteration: { index: 1 } } });
  assert.deepEqual(await world.after(10), ['firing job-failed job']);
  await world.task('job', {
    jobIteration: { index: 1 },
    desiredState: TaskState.COMPLETE,
    status: { state: TaskState.COMPLETE },
  });
  assert.equal((await world.after(10)).at(-1), 'resolved job-failed job');
});

test('disk usage has hysteresis, and is stored without a webhook too', async (t) => {
  const world = await AlertWorld.start(t, []);
  const session = new Session('a', 'session');
  const report = (diskUsedPercent: number) => {
    noteCondition(world, session, { diskUsedPercent });
    return world.after(70);
  };
  const { appliedIndex } = world.store;
  await report(89);
  assert.equal(world.store.appliedIndex, appliedIndex);
  await report(95);
  assert.equal(
    world.store.view((tx) => tx.get('node', 'a')?.fullDiskPercent),
    95,
  );
  await report(80);
  await world.webhook('ops');
  assert.deepEqual(await report(89), []);
  await report(91);
  assert.deepEqual(await report(86), ['firing disk-nearly-full a']);
  assert.equal((await report(84)).at(-1), 'resolved disk-nearly-full a');
});

test("a stack's manual rollback hides no later failed update", async (t) => {
  const world = await AlertWorld.start(t);
  const spec = { annotations: { name: 'shop' } };
  const stack = Stack.fromPartial({ id: 's', spec, state: StackState.ROLLED_BACK });
  await world.store.update((tx) => tx.create('stack', stack));
  const annotations = { name: 'web', labels: { 'com.docker.stack.namespace': 'shop' } };
  await world.service('web', {
    spec: { ...replicas(0).spec, annotations },
    updateStatus: { state: UpdateState.PAUSED },
  });
  assert.deepEqual(await world.after(10), ['firing update-failed web']);
});
