import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { pino } from 'pino';
import { sleep } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { type Controller, keysFor } from '../../../../manager/controller/controller.ts';
import { ControllerRunner } from '../../../../manager/controller/runner.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { localStore } from '../../../support/local-store.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

/** A running controller of the services `a` and `b`. */
async function running(
  t: TestContext,
  define: (clock: VirtualClock) => Partial<Controller> = () => ({}),
) {
  const clock = new VirtualClock();
  const { store } = localStore(clock);
  await store.batch(['a', 'b'], (tx, id) =>
    tx.create('service', Service.fromPartial({ id, spec: { annotations: { name: `web-${id}` } } })),
  );
  const log: Record<string, unknown>[] = [];
  const logger = pino({}, { write: (line) => void log.push(JSON.parse(line)) });
  const times: Record<string, number[]> = { a: [], b: [] };
  const origin = clock.monotonic();
  const overrides = define(clock);
  const runner = new ControllerRunner(
    { store, clock, logger },
    {
      name: 'probe',
      initialKeys: (tx) => keysFor('service', tx.all('service')),
      keysOf: ({ object }) => keysFor('service', [object]),
      ...overrides,
      async reconcile(key, attempt) {
        times[key.id]?.push(clock.monotonic() - origin);
        await overrides.reconcile?.(key, attempt);
      },
    },
  );
  await runner.start();
  t.after(() => runner.stop());
  await clock.advance(0);
  const touch = async (...ids: string[]) => {
    await store.batch(ids, (tx, id) => tx.update('service', { ...tx.get('service', id)! }));
    await clock.advance(0);
  };
  return { clock, store, runner, log, times, touch };
}

const failing =
  (id: string, error = new Error('broken')): Controller['reconcile'] =>
  async (key) => {
    if (key.id === id) throw error;
  };

for (const isSerial of [false, true]) {
  test(`a key that always fails backs off alone and is named in the log (serial: ${isSerial})`, async (t) => {
    const { clock, runner, log, times, touch } = await running(t, () => ({
      isSerial,
      reconcile: failing('a'),
    }));
    await clock.advance(10);
    await touch('b');
    await clock.advance(200_000);
    assert.deepEqual(times, {
      a: [0, 1, 3, 7, 15, 31, 63, 123, 183].map((s) => s * 1_000),
      b: [0, 10],
    });
    const { controller, key, object, err } = log[0]!;
    assert.deepEqual([controller, key, object, err], ['probe', 'service/a', 'web-a', 'broken']);
    assert.deepEqual(runner.stats(), {
      name: 'probe',
      queueDepth: 0,
      failingKeys: 1,
      attempts: 11,
      errors: 9,
      durationMs: 0,
    });
  });
}

test('a change cuts the backoff to the initial delay, and a success resets it', async (t) => {
  let isBroken = true;
  const { clock, times, touch } = await running(t, () => ({
    reconcile: async () => assert.ok(!isBroken),
  }));
  await clock.advance(7_100);
  isBroken = false;
  await touch('a');
  await touch('a');
  await clock.advance(1_000);
  isBroken = true;
  await touch('a');
  await clock.advance(1_000);
  assert.deepEqual(times.a, [0, 1_000, 3_000, 7_000, 8_000, 8_100, 9_100]);
});

test('an election is retried without a warning or a growing delay', async (t) => {
  const error = new SwarmError('SWM_LEADER_LOST', 'lost');
  const { clock, runner, log, times } = await running(t, () => ({
    reconcile: failing('a', error),
  }));
  await clock.advance(3_000);
  assert.deepEqual([times.a, log, runner.stats().errors], [[0, 1_000, 2_000, 3_000], [], 0]);
});

test('changes during an attempt cause one more, and a slow key delays no other', async (t) => {
  const { clock, runner, times, touch } = await running(t, (clock) => ({
    reconcile: () => sleep(clock, 100),
  }));
  await touch('a');
  await touch('a');
  await clock.advance(1_000);
  assert.deepEqual(times, { a: [0, 100], b: [0] });
  assert.equal(runner.stats().durationMs, 300);
  assert.equal(clock.pending, 0, 'an idle controller has no timer');
});

test('the earliest wake-up of the last attempt counts', async (t) => {
  const { clock, times, touch } = await running(t, () => ({
    async reconcile(_, { wakeIn }) {
      wakeIn(100);
      wakeIn(Infinity);
    },
  }));
  await clock.advance(30);
  await touch('a');
  await clock.advance(120);
  assert.deepEqual(times, { a: [0, 30, 130], b: [0, 100] });
});

test('debouncing pauses before a round, and throttling after it', async (t) => {
  for (const [option, expected] of [
    ['debounceMs', [50]],
    ['throttleMs', [0, 50]],
  ] as const) {
    const { clock, runner, times, touch } = await running(t, () => ({ [option]: 50 }));
    await touch('a', 'b');
    await touch('a');
    assert.equal(runner.stats().queueDepth, 2);
    await clock.advance(500);
    assert.deepEqual(times.a, expected);
  }
});

test('superseding and stopping abort an attempt, which is no failure', async (t) => {
  const { clock, runner, log, times, touch } = await running(t, (clock) => ({
    isSuperseded: ({ id }) => id === 'a',
    reconcile: (_, { signal }) => sleep(clock, 60_000, signal),
  }));
  await touch('a', 'b');
  await runner.stop();
  await touch('a');
  assert.deepEqual([times, log, clock.pending], [{ a: [0, 0], b: [0] }, [], 0]);
});

test('a restored snapshot repeats the initial pass', async (t) => {
  const { clock, store, times } = await running(t);
  await store.restore(100, store.snapshot());
  await clock.advance(0);
  assert.deepEqual(times, { a: [0, 0], b: [0, 0] });
});

test('a change that cannot be mapped hides no other change of its commit', async (t) => {
  const { log, times, touch } = await running(t, () => ({
    keysOf: ({ object }) => (object.id === 'a' ? assert.fail() : keysFor('service', [object])),
  }));
  await touch('a', 'b');
  assert.deepEqual([times, log[0]?.key], [{ a: [0], b: [0, 0] }, 'service/a']);
});
