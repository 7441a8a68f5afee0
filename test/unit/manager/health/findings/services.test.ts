import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { missingSocketAdvice } from '../../../../../common/docker/containers/socket-sources.ts';
import { RestartPolicy_RestartCondition as Condition } from '../../../../../proto/gen/swarm/specs.ts';
import {
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { World, webWorld } from './world.ts';

const EXIT_3 = 'task: non-zero exit (3)';
const PENDING = { nodeId: '', status: { state: TaskState.PENDING, err: 'no suitable node' } };

test('a healthy service, task, node and swarm have no findings', async () => {
  const world = await webWorld();
  await world.task('web');
  const results = await Promise.all(['web', 'web.1', 'a', undefined].map((ref) => world.why(ref)));
  assert.deepEqual(
    results.flatMap(({ findings }) => findings),
    [],
  );
  assert.deepEqual(
    results.map(({ status }) => status),
    [
      '1/1 tasks running',
      'running on a',
      'ready, active, 1 task running',
      '2/2 nodes ready, 1 service',
    ],
  );
});

test('a crash loop is an error, then a warning while it recovers, then gone', async () => {
  const world = await webWorld();
  const since = new Date(world.clock.now()).toISOString();
  await world.failed('web', EXIT_3);
  await world.clock.advance(5_000);
  const last = await world.failed('web', EXIT_3);
  await world.task('web');
  assert.deepEqual(await world.summaries('web'), [
    'error crash-loop: web.1 on a exited with code 3',
  ]);
  const [finding] = (await world.why('web')).findings;
  assert.deepEqual([finding?.since, finding?.task?.id, finding?.task?.exitCode], [since, last, 3]);
  await world.clock.advance(60_000);
  assert.deepEqual(await world.summaries('web'), [
    'warning task-failed: web.1 on a exited with code 3',
  ]);
  await world.clock.advance(600_000);
  assert.deepEqual(await world.summaries('web'), []);
  assert.deepEqual(await world.summaries(last), [
    'error task-failed: web.1 on a exited with code 3',
  ]);
});

test('failures of an earlier spec do not count', async () => {
  const world = await webWorld({ specVersion: { index: 2 } });
  await world.failed('web', EXIT_3);
  await world.task('web', { specVersion: { index: 2 } });
  assert.deepEqual(await world.summaries('web'), []);
});

test('slots are grouped by the cause of their failure', async () => {
  const world = await webWorld();
  const errors = [
    'OOM kill (out of memory, limit 16MiB): task: non-zero exit (137)',
    'unhealthy container: health check exited with 1: no such volume',
    'task: non-zero exit (137)',
    'No such image: web:2',
    'invalid mount config for type "bind": bind source path does not exist: /image',
    ...Array(5).fill('Bind for 0.0.0.0:80 failed: port is already allocated'),
  ];
  for (const [index, err] of errors.entries()) {
    await world.failed('web', err, { slot: index + 1 });
    await world.task('web', { slot: index + 1, status: { state: TaskState.READY } });
  }
  assert.deepEqual(await world.summaries('web'), [
    'error oom-killed: web.1 on a ran out of memory',
    'error unhealthy: web.2 on a failed the health check',
    'error task-failed: web.3 on a exited with code 137 (SIGKILL)',
    'error task-rejected: web.4 on a could not start: the image is not available',
    'error task-rejected: web.5 on a could not start: a mount failed',
    'error task-rejected: web.6, web.7, web.8 and 2 more on a could not start: a host port is in use',
  ]);
  assert.deepEqual(await world.summaries('a'), await world.summaries('web'));
  assert.deepEqual(await world.summaries('b'), []);
});

test('a missing socket is not a source to create', async () => {
  const world = await webWorld();
  const advice = missingSocketAdvice('/run/docker.sock');
  await world.failed(
    'web',
    `invalid mount config for type "bind": bind source path does not exist: /run/docker.sock. ${advice}`,
  );
  await world.task('web', { status: { state: TaskState.READY } });
  assert.deepEqual(await world.summaries('web'), [
    'error task-rejected: web.1 on a could not start: a mounted socket does not exist',
  ]);
});

test('a start becomes slow after 30 s', async () => {
  const world = await webWorld();
  await world.task('web', { status: { state: TaskState.STARTING } });
  assert.match(String(await world.summaries('web')), /^info starting/);
  await world.clock.advance(30_000);
  assert.match(String(await world.summaries('web')), /^warning slow-start: .* to become ready/);
});

test('an exhausted restart policy, and a failed job', async () => {
  const world = await webWorld();
  const spec = { restart: { condition: Condition.ANY, maxAttempts: 1 } };
  await world.failed('web', EXIT_3, { spec });
  await world.failed('web', EXIT_3, { spec });
  const replicatedJob = { totalCompletions: 2, maxConcurrent: 2 };
  await world.service('job', { spec: { mode: { $case: 'replicatedJob', replicatedJob } } });
  await world.failed('job', EXIT_3, { spec: { restart: { condition: Condition.NONE } } });
  await world.task('job', {
    slot: 0,
    desiredState: TaskState.COMPLETE,
    status: { state: TaskState.COMPLETE },
  });
  assert.deepEqual((await world.summaries()).sort(), [
    'error job-failed: job.1 on a exited with code 3; the restart condition allows no restart',
    'error restarts-exhausted: web.1 on a exited with code 3; the limit of 1 restart is reached',
  ]);
  assert.equal((await world.why('job')).status, '1/2 tasks completed, 0 running');
});

test('a paused update names the task that paused it', async () => {
  const message = 'update paused due to failure or early termination of task task1';
  const world = await webWorld({ updateStatus: { state: UpdateState.PAUSED, message } });
  await world.failed('web', EXIT_3);
  assert.deepEqual(await world.summaries('web'), [
    'error update-paused: the update is paused: task task1 (web.1 on a) exited with code 3',
  ]);
});

test('a completed rollback names its failure, also without the task', async () => {
  const message = 'update rolled back due to failure or early termination of task task1';
  const world = await webWorld({
    updateStatus: { state: UpdateState.ROLLBACK_COMPLETED, message },
  });
  const [finding] = (await world.why('web')).findings;
  assert.deepEqual(finding?.details, ['failure or early termination of task task1']);
  await world.failed('web', EXIT_3, { specVersion: { index: 2 } });
  await world.task('web');
  assert.deepEqual(await world.summaries('web'), [
    'warning update-rolled-back: the last update was rolled back: task task1 (web.1 on a) exited with code 3',
  ]);
});

test('the rejections of 1,000 nodes take a few lines', async () => {
  const world = new World();
  const names = Array.from({ length: 1_000 }, (_, index) => `n${index}`);
  await world.nodes(names, (index) => ({ description: { resources: { memoryBytes: index } } }));
  await world.service('web');
  const placement = { constraints: ['node.labels.zone==a'] };
  const spec = { placement, resources: { reservations: { memoryBytes: 900 } } };
  await world.task('web', { ...PENDING, spec });
  const [finding] = (await world.why('web')).findings;
  assert.equal(finding?.kind, 'unschedulable');
  assert.deepEqual(finding.details, [
    'n0 (reservation): wanted 900 B, found 0 B free',
    'n1 (reservation): wanted 900 B, found 1 B free',
    'n2, n3, n4 and 895 more (reservation): wanted 900 B, found 2 B free or 897 other values',
    'n900, n901, n902 and 97 more (constraint): wanted node.labels.zone==a, found none',
  ]);
});

test('a global service that no node matches is not healthy', async () => {
  const task = { placement: { constraints: ['node.label.zone==a'] } };
  const world = await webWorld({ spec: { task, mode: { $case: 'global', global: {} } } });
  const [finding] = (await world.why('web')).findings;
  assert.equal(finding?.kind, 'no-eligible-node');
  assert.match(finding.advice, /^Replace node.label.zone with node.labels.zone/);
});

test('a name outranks an ID prefix, and a name of two types is refused', async () => {
  const world = await webWorld();
  await world.task('web');
  await world.task('web', { slot: 2 });
  await world.service('task');
  await world.service('a');
  assert.equal((await world.why('task')).object.type, 'service');
  assert.throws(() => world.why('a'), /a is a service and a node/);
  assert.throws(() => world.why('web.3'), /no such service, task or node: web.3/);
});

test("the advice for a stack's task that exits with 0 names Compose keys", async () => {
  const world = await webWorld({
    spec: { annotations: { name: 'web', labels: { [STACK_LABEL]: 'app' } } },
    stackStamp: {},
  });
  await world.failed('web', '', {
    status: { state: TaskState.COMPLETE },
  });
  await world.task('web');
  assert.match((await world.why('web')).findings[0]?.advice ?? '', /restart: "no"/);
});
