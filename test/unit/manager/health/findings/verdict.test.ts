import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stack, Stack_State as StackState } from '../../../../../proto/gen/swarm/stacks.ts';
import {
  DiskFault,
  NodeState,
  NodeStatus,
  TaskReason,
  TaskState,
  TaskStatus,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { type World, webWorld } from './world.ts';

const MINUTE = 60_000;
const EXIT = 'task: non-zero exit (3)';
const READY = { status: { container: { ready: true } } };
const WAITING = { status: { state: TaskState.READY } };
const IN_STACK = {
  spec: { annotations: { name: 'web', labels: { 'com.docker.stack.namespace': 'shop' } } },
};

/** A task that runs for `ms`, and then ends with `status`. */
async function runFor(world: World, ms: number, status: Partial<TaskStatus>): Promise<void> {
  const id = await world.task('web');
  await world.clock.advance(ms);
  const ended = TaskStatus.fromPartial({ ...status, timestamp: new Date(world.clock.now()) });
  await world.store.update((tx) =>
    tx.update('task', { ...tx.get('task', id)!, desiredState: TaskState.SHUTDOWN, status: ended }),
  );
}

async function judged(world: World, ref = 'web'): Promise<string[]> {
  const { verdict, findings } = await world.why(ref);
  return [`${verdict}`, ...findings.map((one) => `${one.severity} ${one.kind} ${one.culprit}`)];
}

test('a service is changing, healthy, failing, degraded and healthy again', async () => {
  const world = await webWorld();
  assert.deepEqual(await judged(world), ['changing']);
  await runFor(world, MINUTE, { state: TaskState.FAILED, err: EXIT });
  const next = await world.task('web', WAITING);
  assert.deepEqual(await judged(world), ['failing', 'error task-failed application']);
  await world.store.update((tx) => tx.remove('task', next));
  await world.task('web');
  assert.deepEqual(await judged(world), ['degraded', 'warning task-failed application']);
  await world.clock.advance(10 * MINUTE);
  assert.deepEqual(await judged(world), ['healthy']);
});

test('an unhealthy task does not serve while it stops', async () => {
  const world = await webWorld();
  await world.task('web', { status: { state: TaskState.RUNNING, reason: TaskReason.UNHEALTHY } });
  assert.deepEqual(await judged(world), ['failing', 'warning unhealthy application']);
  await world.task('web', { slot: 2 });
  assert.deepEqual(await judged(world), ['degraded', 'warning unhealthy application']);
});

test('a stopped service is idle, and its swarm is healthy', async () => {
  const world = await webWorld({ ...IN_STACK, stopped: {} });
  const { verdict, parts } = await world.why();
  assert.equal(verdict, 'healthy');
  assert.deepEqual(
    parts?.map((one) => `${one.object.name} ${one.verdict}`),
    ['web idle', 'shop idle'],
  );
});

test('without a leader nothing is healthy', async () => {
  const world = await webWorld();
  await world.task('web');
  world.raft = { hasLeader: false, members: [] };
  assert.equal((await world.why('web')).verdict, 'unknown');
  const { verdict, parts = [] } = await world.why();
  assert.deepEqual([verdict, ...parts.map((one) => one.verdict)], Array(4).fill('unknown'));
});

test('a stack has the findings of its services, and of its last deploy', async () => {
  const world = await webWorld(IN_STACK);
  await world.task('web');
  assert.deepEqual(await judged(world, 'shop'), ['healthy']);
  const spec = { annotations: { name: 'shop' } };
  const stack = Stack.fromPartial({ id: 's', spec, state: StackState.FAILED });
  await world.store.update((tx) => tx.create('stack', stack));
  assert.deepEqual(await judged(world, 'shop'), ['degraded', 'warning deploy-failed application']);
  assert.equal((await world.why()).verdict, 'degraded');
});

test('a server that ends twice, minutes apart, is no crash loop and no one-shot command', async () => {
  const world = await webWorld(IN_STACK);
  await runFor(world, 6 * MINUTE, { state: TaskState.COMPLETE });
  await runFor(world, 7 * MINUTE, { state: TaskState.COMPLETE });
  await world.task('web');
  assert.deepEqual(await judged(world), ['degraded', 'warning task-failed application']);
  assert.match(`${(await world.why('web')).findings[0]?.advice}`, /^Look for the cause/);
});

test('a slow crash loop is an outage only around its restarts', async () => {
  const world = await webWorld();
  for (let i = 0; i < 3; i++)
    await runFor(world, 5 * MINUTE, { state: TaskState.FAILED, err: EXIT });
  await world.task('web');
  assert.equal((await judged(world))[1], 'error crash-loop application');
  await world.clock.advance(MINUTE);
  assert.deepEqual(await judged(world), ['degraded', 'warning crash-loop application']);
});

test('power cuts are blamed on the platform, and are no crash loop', async () => {
  const world = await webWorld();
  const lost = { state: TaskState.FAILED, err: 'lost', reason: TaskReason.HOST_REBOOTED };
  for (let i = 0; i < 4; i++) await runFor(world, 1_000, lost);
  await world.task('web');
  assert.deepEqual(await judged(world), ['healthy', 'info task-lost platform']);
  assert.match(`${await world.summaries('web')}`, /web\.1 on a was lost: the node rebooted/);
});

test('a node is given up only after five minutes', async () => {
  const world = await webWorld();
  const since = new Date(world.clock.now());
  const status = NodeStatus.fromPartial({ state: NodeState.DOWN, since });
  await world.store.update((tx) => tx.update('node', { ...tx.get('node', 'a')!, status }));
  const advice = async () => `${(await world.why('a')).findings[0]?.advice}`;
  assert.match(await advice(), /^Check that the host.* down for 5 minutes/);
  assert.doesNotMatch(await advice(), /node rm/);
  await world.clock.advance(5 * MINUTE);
  assert.match(await advice(), /^Check that the host.*"swarmctl node rm a"/);
});

async function stableAfterMs(tasks: readonly object[], service: object = {}) {
  const world = await webWorld(service);
  for (const [index, task] of tasks.entries())
    await world.task('web', { slot: index + 1, ...task });
  return (await world.why('web')).stableAfterMs;
}

test('the stable period is short only if every task has shown readiness, and none has failed', async () => {
  assert.equal(await stableAfterMs([READY, READY]), 2_000);
  assert.equal(await stableAfterMs([READY, {}]), 5_000);
  const ended = (state: TaskState) => ({ desiredState: TaskState.SHUTDOWN, status: { state } });
  assert.equal(await stableAfterMs([ended(TaskState.COMPLETE), READY]), 5_000);
  assert.equal(await stableAfterMs([ended(TaskState.SHUTDOWN), READY]), 2_000);
});

test('tasks that ran for that period before a change need no readiness', async () => {
  const world = await webWorld();
  await world.task('web');
  await world.clock.advance(5_000);
  await world.store.update((tx) => tx.update('service', { ...tx.get('service', 'webid')! }));
  assert.equal((await world.why('web')).stableAfterMs, 2_000);
});

test('an update is watched for as long as the orchestrator monitors it', async () => {
  const updateStatus = { state: UpdateState.UPDATING };
  assert.equal(await stableAfterMs([READY], { updateStatus }), 5_000);
});

test('a short update monitor does not let a crashing task pass', async () => {
  const spec = { update: { monitor: { seconds: 0, nanos: 1e8 } } };
  assert.equal(await stableAfterMs([{}], { spec }), 5_000);
});

test("a full disk under a service is in its verdict, its stack's and the swarm's parts", async () => {
  const world = await webWorld(IN_STACK);
  await world.task('web');
  await world.store.update((tx) =>
    tx.update('node', { ...tx.get('node', 'a')!, diskFault: DiskFault.FULL }),
  );
  const { parts = [], findings } = await world.why();
  assert.deepEqual(
    parts.map(({ object, verdict }) => `${object.name} ${verdict}`),
    ['a failing', 'web degraded', 'shop degraded'],
  );
  assert.equal(findings.length, 1);
  assert.deepEqual(await judged(world, 'shop'), ['degraded', 'warning disk-unwritable platform']);
});

test('a restart that the platform has paused is to be repeated, not rolled back', async () => {
  const updateStatus = { state: UpdateState.PAUSED, failedTaskId: 'task1' };
  const world = await webWorld({ updateStatus, isRestart: true, previousSpec: {} });
  const status = { state: TaskState.REJECTED, err: 'full', reason: TaskReason.DISK_FULL };
  await world.task('web', { desiredState: TaskState.SHUTDOWN, status });
  const paused = (await world.why('web')).findings.find(({ kind }) => kind === 'update-paused');
  assert.equal(paused?.culprit, 'platform');
  assert.doesNotMatch(`${paused?.advice}`, /rollback/);
});
