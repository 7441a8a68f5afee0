import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { TaskState, TaskStatus } from '../../../../proto/gen/swarm/types.ts';
import { Reporter } from '../../../../worker/agent/reports/reporter.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

async function setUp(t: TestContext, { failures = 0 } = {}) {
  const clock = new VirtualClock();
  const states = new Map<string, TaskState>();
  const isStarting = () => [...states.values()].includes(TaskState.STARTING);
  const reporter = new Reporter({
    clock,
    logger: silentLogger,
    isStarting,
    awaitsHandover: (id) => id === 'prepared',
  });
  const sent: (TaskState | undefined)[][] = [];
  const session = new AbortController();
  const running = reporter.run(async (updates) => {
    if (failures-- > 0) throw new Error('no leader');
    sent.push(updates.map(({ status }) => status?.state));
  }, session.signal);
  t.after(() => {
    session.abort();
    return assert.rejects(running);
  });
  await clock.advance(10);
  const add = (id: string, state: TaskState) => {
    states.set(id, state);
    reporter.add(id, TaskStatus.fromPartial({ state }));
  };
  return { add, clock, sent };
}

test('a task that starts quickly is one report, sent at once', async (t) => {
  const { add, clock, sent } = await setUp(t);
  for (const state of [TaskState.PREPARING, TaskState.STARTING, TaskState.RUNNING]) {
    add('a', state);
    await clock.advance(20);
  }
  assert.deepEqual(sent, [[TaskState.RUNNING]]);
});

test('tasks that start together share a report, sent as soon as the last one runs', async (t) => {
  const { add, clock, sent } = await setUp(t);
  for (const state of [TaskState.STARTING, TaskState.RUNNING]) {
    for (const id of ['a', 'b', 'c']) {
      add(id, state);
      await clock.advance(20);
    }
  }
  assert.deepEqual(sent, [[TaskState.RUNNING, TaskState.RUNNING, TaskState.RUNNING]]);
});

test('a slow start delays RUNNING briefly, and a failure not at all', async (t) => {
  const { add, clock, sent } = await setUp(t);
  add('slow', TaskState.STARTING);
  await clock.advance(600);
  add('a', TaskState.RUNNING);
  await clock.advance(260);
  add('a', TaskState.FAILED);
  await clock.advance(10);
  assert.deepEqual(sent, [[TaskState.STARTING], [TaskState.RUNNING], [TaskState.FAILED]]);
});

test('each state that lasts is reported, also after a failure', async (t) => {
  const { add, clock, sent } = await setUp(t, { failures: 1 });
  for (const state of [TaskState.PREPARING, TaskState.STARTING]) {
    add('a', state);
    await clock.advance(1_100);
  }
  assert.deepEqual(sent, [[TaskState.PREPARING], [TaskState.STARTING]]);
});

test('statuses that do not fit in one request follow in the next', async (t) => {
  const { add, clock, sent } = await setUp(t);
  for (let i = 0; i < 2_500; i++) add(`${i}`, TaskState.PREPARING);
  await clock.advance(600);
  assert.deepEqual(
    sent.map(({ length }) => length),
    [1_000, 1_000, 500],
  );
});

test('READY is sent at once only if a rolling update waits for it', async (t) => {
  const { add, clock, sent } = await setUp(t);
  for (const id of ['a', 'prepared']) {
    add(id, TaskState.READY);
    await clock.advance(10);
  }
  assert.deepEqual(sent, [[TaskState.READY, TaskState.READY]]);
});
