import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sleep } from '../../../../common/async/clock.ts';
import { NodeDescription, NodeState, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

/** Longer than a node's grace period. */
const BACKLOG_MS = 18_000;

/** Queues the leader's writes behind a backlog, as a large deploy does. Returns the nodes marked down. */
function delayWrites(t: TestContext, { manager: { clock, store } }: AgentWorld): string[] {
  for (const name of ['update', 'batch'] as const) {
    const write = store[name].bind(store) as (...args: unknown[]) => Promise<unknown>;
    t.mock.method(store, name, (...args: unknown[]) =>
      sleep(clock, BACKLOG_MS).then(() => write(...args)),
    );
  }
  const down: string[] = [];
  store.subscribe(({ changes }) => {
    for (const { kind, object } of changes) {
      if (kind === 'node' && object.status?.state === NodeState.DOWN) down.push(object.id);
    }
  });
  return down;
}

test('a status report that waits for a busy leader keeps its session', async (t) => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  const down = delayWrites(t, world);
  const registrations = t.mock.method(world.dispatcher, 'session');
  await world.run(4 * BACKLOG_MS);
  assert.equal(world.manager.task('t1').status?.state, TaskState.RUNNING);
  assert.equal(registrations.mock.callCount(), 0);
  assert.deepEqual(down, []);
});

test('a node is not marked down while its registration waits for a busy leader', async (t) => {
  const world = await AgentWorld.start();
  const down = delayWrites(t, world);
  const heartbeats = t.mock.method(world.dispatcher, 'heartbeat');
  world.agent.describe(NodeDescription.fromPartial({ hostname: 'renamed' }));
  await world.run(6 * BACKLOG_MS);
  assert.ok(heartbeats.mock.callCount() > 0, 'the node has a session again');
  assert.deepEqual(down, []);

  await world.agent.stop({ leave: false });
  await world.run(3 * BACKLOG_MS);
  assert.deepEqual(down, ['n1']);
});

test('a new leader is sent only the statuses that it lacks', async (t) => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1'), task('t2', 'n1')] });
  for (const id of ['t1', 't2']) await world.reaches(id, TaskState.RUNNING);
  await world.run(5_000);
  await world.newLeader();
  await world.manager.store.update((tx) => {
    const stored = tx.get('task', 't2')!;
    tx.update('task', { ...stored, status: { ...stored.status!, state: TaskState.STARTING } });
  });
  const reports = t.mock.method(world.dispatcher, 'updateTaskStatus');
  await world.reaches('t2', TaskState.RUNNING);
  const sent = reports.mock.calls.flatMap(({ arguments: [, , updates] }) => updates);
  assert.deepEqual(
    sent.map(({ taskId }) => taskId),
    ['t2'],
  );
});
