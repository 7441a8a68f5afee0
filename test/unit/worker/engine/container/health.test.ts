import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { describe, test } from 'node:test';
import { STACK_LABEL } from '../../../../../common/api/stacks/stack.ts';
import { formatDuration } from '../../../../../common/formats/duration.ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import {
  HealthChecks,
  type HealthChecksComponents,
} from '../../../../../worker/engine/container/health/health.ts';
import type { ContainerEntry } from '../../../../../worker/engine/state/container.ts';
import { FrozenTime } from '../../../../../worker/engine/state/frozen-time.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

const INTERVAL_MS = 1_000;

test('a timeout is reported in the notation of its flag', () => {
  assert.deepEqual([50, 1_500, 90_000, 3_600_000].map(formatDuration), [
    '50ms',
    '1.5s',
    '1m30s',
    '1h0m0s',
  ]);
});

test('probes leave nothing behind, however long a container runs', async () => {
  const clock = new VirtualClock();
  const signals: AbortSignal[] = [];
  const entry = {
    id: 'c',
    active: true,
    frozenTime: new FrozenTime(),
    record: {
      config: { Healthcheck: { Test: ['CMD', 'true'], Interval: INTERVAL_MS * 1e6 } },
      state: { startedAt: clock.now(), health: 'healthy' },
      failingStreak: 0,
      healthLog: [],
      taskEndpoints: [],
    },
  } as unknown as ContainerEntry;
  const parts = {
    clock,
    logger: silentLogger,
    table: { update: async () => undefined },
    events: { container: () => undefined },
    execs: {
      probe: async (_: unknown, __: unknown, { signal }: { signal: AbortSignal }) => {
        signals.push(signal);
        return { exitCode: 0, output: '', timedOut: false };
      },
    },
  } as unknown as HealthChecksComponents;
  const checks = new HealthChecks(parts);
  checks.start(entry);
  for (let i = 0; i < 30; i++) await clock.advance(INTERVAL_MS);
  assert.ok(signals.length >= 25, `${signals.length} probes`);
  assert.ok(getEventListeners(signals[0]!, 'abort').length <= 1, 'listeners pile up');
  checks.stop(entry);
  assert.equal(clock.pending, 0, 'a timer is left');
});

for (const stepMs of [3_600_000, -3_600_000]) {
  test(`the start period is as long when the clock is set by ${stepMs} ms`, async () => {
    const clock = new VirtualClock();
    const times = { Interval: 1e9, StartInterval: 1e9, StartPeriod: 10e9 };
    const record = {
      config: { Healthcheck: { Test: ['CMD', 'false'], Retries: 1, ...times } },
      state: { startedAt: clock.now(), health: 'starting' },
      failingStreak: 0,
      healthLog: [],
    };
    const checks = new HealthChecks({
      clock,
      logger: silentLogger,
      table: { note: async (_: unknown, change: object) => Object.assign(record, change) },
      events: { container: () => undefined },
      execs: { probe: async () => ({ exitCode: 1, output: '', timedOut: false }) },
    } as unknown as HealthChecksComponents);
    checks.start({
      active: true,
      record,
      frozenTime: new FrozenTime(),
    } as unknown as ContainerEntry);
    clock.step(stepMs);
    assert.equal(await clock.until(() => record.state.health === 'unhealthy', 60_000), 10_000);
    checks.stopAll();
  });
}

for (const [title, { isInStack = true, address = '0.0.0.0', passesAtMs = 3_000 }, expected] of [
  ["a stack's task is healthy soon after it listens and passes", {}, 'healthy 3000'],
  [
    "a database's temporary server on loopback gets no early probe",
    { address: '127.0.0.1' },
    'healthy 30000',
  ],
  ['early probes use no retries', { passesAtMs: Infinity }, 'unhealthy 90000'],
  ['a plain service gets no early probe', { isInStack: false }, 'healthy 30000'],
] as const) {
  test(title, async () => {
    const clock = new VirtualClock();
    const startedAt = clock.now();
    const record = {
      config: {
        Healthcheck: { Test: ['CMD', 'check'] },
        Labels: isInStack ? { [STACK_LABEL]: 'app' } : {},
      },
      state: { startedAt, health: 'starting' },
      failingStreak: 0,
      healthLog: [],
      taskId: 't',
      taskEndpoints: [{ service: {} }],
      holdsTraffic: true,
    };
    const checks = new HealthChecks({
      clock,
      logger: silentLogger,
      table: { note: async (_: unknown, change: object) => Object.assign(record, change) },
      events: { container: () => undefined },
      execs: {
        probe: async () => ({ exitCode: Number(clock.now() - startedAt < passesAtMs), output: '' }),
      },
      netdriver: { listeners: () => [{ protocol: 'tcp', address, port: 5432 }] },
    } as unknown as HealthChecksComponents);
    checks.start({
      active: true,
      record,
      frozenTime: new FrozenTime(),
    } as unknown as ContainerEntry);
    const tookMs = await clock.until(() => record.state.health !== 'starting', 120_000);
    checks.stopAll();
    assert.equal(`${record.state.health} ${tookMs}`, expected);
  });
}

describe('a task without a health check', () => {
  /** A task of a published service that starts to listen when it is told to. */
  class Starting {
    readonly clock = new VirtualClock();
    readonly calls: string[] = [];
    listens = false;
    readonly #enabled = { serviceEnabled: false };
    readonly entry = {
      id: 'c',
      active: true,
      record: {
        name: 'web.1',
        config: { ExposedPorts: { '8080/tcp': {} } },
        state: { startedAt: 0, health: 'none' },
        taskEndpoints: [{ service: { ingressPorts: [{ protocol: 0, targetPort: 80 }] } }],
      },
    } as unknown as ContainerEntry;
    readonly checks = new HealthChecks({
      clock: this.clock,
      logger: silentLogger,
      table: { note: async () => undefined },
      netdriver: {
        listens: (_: string, ports: readonly number[]) => {
          assert.deepEqual(ports, [80]);
          return this.listens;
        },
        sandbox: () => this.#enabled,
        enableService: async (_: string, { starting = false } = {}) => {
          this.#enabled.serviceEnabled = true;
          this.calls.push(starting ? 'starting' : 'serving');
        },
      },
    } as unknown as HealthChecksComponents);

    drain(): void {
      this.#enabled.serviceEnabled = false;
    }
  }

  test('gets the connections of its service when it listens', async () => {
    const task = new Starting();
    await task.checks.begin(task.entry);
    let isServing = false;
    const serving = task.checks.serves(task.entry).then(() => {
      isServing = true;
    });
    await task.clock.advance(3_000);
    assert.deepEqual([task.calls, isServing], [['starting'], false]);
    task.listens = true;
    await task.clock.advance(250);
    await serving;
    assert.equal(await task.checks.serves(task.entry), true);
    assert.deepEqual(task.calls, ['starting', 'serving']);
    assert.equal(task.clock.pending, 0);
  });

  test('gets them in the end if it never listens there', async () => {
    const task = new Starting();
    await task.checks.begin(task.entry);
    await task.clock.advance(10_500);
    assert.equal(await task.checks.serves(task.entry), false);
    assert.deepEqual(task.calls, ['starting', 'serving']);
  });

  test('gets none any more once it drains', async () => {
    const task = new Starting();
    await task.checks.begin(task.entry);
    await task.clock.advance(100);
    task.drain();
    task.listens = true;
    await task.clock.advance(11_000);
    assert.equal(await task.checks.serves(task.entry), false);
    assert.deepEqual(task.calls, ['starting']);
  });
});
