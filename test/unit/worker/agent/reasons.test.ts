import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deferred } from '../../../../common/async/deferred.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { legacyReason } from '../../../../manager/model/tasks/legacy-reason.ts';
import { TaskReason, TaskState, type TaskStatus } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const statusOf = (world: AgentWorld, id: string) => world.manager.task(id).status as TaskStatus;

test('an end has the reason of what caused it, whatever its exit code', async () => {
  const world = await AgentWorld.start();
  const ends = [
    ['own', undefined, TaskReason.EXITED, 'task: non-zero exit (255)'],
    ['host', 'host', TaskReason.HOST_REBOOTED, 'the node rebooted: task: non-zero exit (255)'],
    [
      'shim',
      'runtime',
      TaskReason.RUNTIME_FAILED,
      'the container runtime failed: task: non-zero exit (255)',
    ],
    ['disk', 'disk', TaskReason.DISK_FULL, 'task: non-zero exit (255)'],
    ['job', 'disk', TaskReason.EXITED, 'task: non-zero exit (255)'],
  ] as const;
  const tasks = ends.map(([id]) =>
    task(id, 'n1', id === 'job' ? { jobIteration: { index: 1 } } : {}),
  );
  await world.manager.put({ tasks });
  for (const [id, lostWith, reason, err] of ends) {
    await world.reaches(id, TaskState.RUNNING);
    world.engine.exit(id, 255, lostWith);
    await world.reaches(id, TaskState.FAILED);
    const status = statusOf(world, id);
    assert.deepEqual([status.reason, status.err], [reason, err]);
    // An older manager stores only the text.
    if (id !== 'disk') assert.equal(legacyReason(status).reason, reason);
  }
  await world.agent.stop({ leave: false });
});

test('a host shutdown is the reason, also of an exit with 0 that the agent did not see', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('unseen', 'n1'), task('stopped', 'n1')] });
  for (const id of ['unseen', 'stopped']) await world.reaches(id, TaskState.RUNNING);
  world.engine.exit('unseen', 0, 'host');
  await world.reaches('unseen', TaskState.FAILED);
  const done = world.agent.shutDown(Promise.resolve());
  await world.reaches('stopped', TaskState.SHUTDOWN);
  await world.run(1_000);
  await done;
  for (const id of ['unseen', 'stopped'])
    assert.equal(statusOf(world, id).reason, TaskReason.HOST_REBOOTED);
  await world.agent.stop({ leave: false });
});

test('a host shutdown is not the reason of an exit that preceded it', async () => {
  for (const [exitCode, state] of [
    [0, TaskState.COMPLETE],
    [3, TaskState.FAILED],
  ] as const) {
    const world = await AgentWorld.start();
    await world.manager.put({ tasks: [task('job', 'n1')] });
    await world.reaches('job', TaskState.RUNNING);
    const finishedAt = world.manager.clock.now() - 50;
    // The engine announces an exit only after its cleanup.
    world.drain = async () => {
      for (const one of world.engine.containers.values())
        one.state = { ...one.state, status: 'exited', exitCode, finishedAt };
    };
    const done = world.agent.shutDown(Promise.resolve());
    await world.reaches('job', state);
    await world.run(1_000);
    await done;
    assert.equal(statusOf(world, 'job').reason, TaskReason.EXITED);
    await world.agent.stop({ leave: false });
  }
});

test('a failed pull tells an outage from a wrong name', async () => {
  const world = await AgentWorld.start();
  const noHost = Object.assign(new Error('getaddrinfo'), { code: 'ENOTFOUND' });
  const pulls = [
    ['down', new SwarmError('SWM_UNAVAILABLE', 'refused'), TaskReason.REGISTRY_UNREACHABLE],
    [
      'typo',
      new SwarmError('SWM_UNAVAILABLE', 'no host', { cause: noHost }),
      TaskReason.IMAGE_UNAVAILABLE,
    ],
    ['gone', new SwarmError('SWM_NOT_FOUND', 'unknown'), TaskReason.IMAGE_UNAVAILABLE],
    [
      'full',
      new SwarmError('SWM_RESOURCE_EXHAUSTED', 'write blob: no space left on device'),
      TaskReason.DISK_FULL,
    ],
  ] as const;
  world.engine.images = Object.fromEntries(
    pulls.map(([image, pullError]) => [image, { pullError }]),
  );
  for (const [image, , reason] of pulls) {
    const spec = { runtime: { $case: 'container' as const, container: { image } } };
    await world.manager.put({ tasks: [task(image, 'n1', { spec })] });
    await world.reaches(image, TaskState.REJECTED);
    assert.equal(statusOf(world, image).reason, reason, image);
  }
  await world.agent.stop({ leave: false });
});

test('unknown health is reported while it lasts, and leaves no stale reason', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  const after = async (probeError?: string) => {
    world.engine.breakProbes('t1', probeError);
    await world.run(500);
    const { state, reason, message } = statusOf(world, 't1');
    assert.equal(state, TaskState.RUNNING);
    return [reason, message];
  };
  assert.deepEqual(await after('no shim'), [
    TaskReason.HEALTH_UNKNOWN,
    'cannot run the health check: no shim',
  ]);
  assert.deepEqual(await after(), [undefined, 'started']);
  world.engine.oomKill('t1');
  await after('no shim');
  assert.equal((await after())[0], TaskReason.OOM_KILLED);
  await world.agent.stop({ leave: false });
});

test('an unhealthy task says so while its container stops', async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  const stopped = deferred<void>();
  world.engine.slowStop = stopped.promise;
  world.engine.health('t1', 'unhealthy');
  await world.run(500);
  const { state, reason } = statusOf(world, 't1');
  assert.deepEqual([state, reason], [TaskState.RUNNING, TaskReason.UNHEALTHY]);
  stopped.resolve();
  await world.reaches('t1', TaskState.FAILED);
  assert.equal(statusOf(world, 't1').message, 'started');
  await world.agent.stop({ leave: false });
});
