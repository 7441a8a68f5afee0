import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../common/logger.ts';
import { TaskState, TaskStatus } from '../../../proto/gen/swarm/types.ts';
import { Reporter } from '../../../worker/agent/reporter.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

async function setUp(t: TestContext, { failures = 0 } = {}) {
  const clock = new VirtualClock();
  const reporter = new Reporter({ clock, logger: silentLogger });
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
  const add = (id: string, state: TaskState) => reporter.add(id, TaskStatus.fromPartial({ state }));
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
