import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { sleep } from '../../../../../../common/async/clock.ts';
import { deferred } from '../../../../../../common/async/deferred.ts';
import { silentLogger } from '../../../../../../common/log/logger.ts';
import {
  HealthChecks,
  type HealthChecksComponents,
} from '../../../../../../worker/engine/container/health/health.ts';
import {
  checkSnapshotSpace,
  diskPressure,
} from '../../../../../../worker/engine/data/snapshot/disk-space.ts';
import type { ContainerEntry } from '../../../../../../worker/engine/state/container.ts';
import { FrozenTime } from '../../../../../../worker/engine/state/frozen-time.ts';
import { type GatedMount, WriteGate } from '../../../../../../worker/engine/state/write-gate.ts';
import { VirtualClock } from '../../../../../support/virtual-clock.ts';

const { signal } = new AbortController();
const bind = (source: string): GatedMount => ({ type: 'bind', name: '', source, readWrite: true });
const newGate = (...all: GatedMount[][]) =>
  new WriteGate({ optionsOf: () => ({ device: '/v/a/sub' }), allMounts: () => all });

test('a writer is whatever mounts a path inside or above the volume for writing', () => {
  const writes = (mount: GatedMount) => newGate().canWrite([mount], ['/v/a']);
  for (const path of ['/', '/v/', '/v/a', '/v/b/../a/x']) assert.ok(writes(bind(path)), path);
  for (const path of ['', '/v/ab', '/v/b']) assert.ok(!writes(bind(path)), path);
  assert.ok(!writes({ ...bind('/v/a'), readWrite: false }));
  assert.ok(writes({ ...bind('/v/b'), type: 'volume' }), 'through driver options');
});

test('a pause waits for operations, also nested ones, and then holds back others', async () => {
  const mounts = [bind('/a'), bind('/b')];
  const gate = newGate(mounts);
  const order: string[] = [];
  const note = (what: string) => async () => void order.push(what);
  const outer = deferred();
  void gate.run(mounts, () => outer.promise.then(() => gate.run(mounts, note('nested'))));
  const closing = gate.close(['/a'], signal).finally(note('closed'));
  await setImmediate();
  outer.resolve();
  const open = await closing;
  const waiting = [gate.run(mounts, note('late')), gate.close(['/b'], signal).then(note('next'))];
  await gate.run([bind('/c')], note('unrelated'));
  await setImmediate();
  assert.deepEqual(order.splice(0), ['nested', 'closed', 'unrelated']);
  open();
  await Promise.all(waiting);
  assert.deepEqual(order, ['late', 'next']);
});

test('a timeout does not count the time that its container is frozen', async () => {
  const clock = new VirtualClock();
  const time = new FrozenTime();
  let hasEnded: boolean | undefined;
  void time.endsWithin(clock, 1_000, deferred().promise).then((result) => {
    hasEnded = result;
  });
  clock.setTimer(400, () => clock.setTimer(5_000, time.begin(clock)));
  assert.equal(await clock.until(() => hasEnded === false, 60_000), 6_000);
});

for (const [frozenMs, health] of [
  [900, 'healthy'],
  [20, 'unhealthy'],
] as const) {
  test(`probes that fail after 1 s, frozen for ${frozenMs} ms, leave a task ${health}`, async () => {
    const clock = new VirtualClock();
    const frozenTime = new FrozenTime();
    const record = {
      config: { Healthcheck: { Test: ['CMD', 'false'], Retries: 1, Interval: 1e9 } },
      state: { startedAt: clock.now(), health: 'healthy' },
      failingStreak: 0,
      healthLog: [],
    };
    const probe = async () => {
      clock.setTimer(frozenMs, frozenTime.begin(clock));
      await sleep(clock, 1_000);
      return { exitCode: 1, output: '', timedOut: false };
    };
    const checks = new HealthChecks({
      clock,
      logger: silentLogger,
      table: { note: async (_: unknown, change: object) => Object.assign(record, change) },
      events: { container: () => undefined },
      execs: { probe },
    } as unknown as HealthChecksComponents);
    checks.start({ active: true, record, frozenTime } as unknown as ContainerEntry);
    await clock.advance(10_000);
    assert.equal(record.state.health, health);
    checks.stopAll();
  });
}

test('snapshots leave a headroom, and are evicted at half of it', () => {
  const MIB = 1024 ** 2;
  const disk = { bsize: MIB, blocks: 1_000, bavail: 300, files: 1_000, ffree: 300 };
  checkSnapshotSpace(disk, { bytes: 200 * MIB, files: 200 });
  assert.throws(
    () => checkSnapshotSpace(disk, { bytes: 201 * MIB, files: 0 }),
    /disk space.*201MiB more/,
  );
  assert.throws(() => checkSnapshotSpace(disk, { bytes: 0, files: 201 }), /inodes/);
  checkSnapshotSpace({ ...disk, files: 0, ffree: 0 }, { bytes: 0, files: 201 });
  checkSnapshotSpace({ ...disk, blocks: 1e7, bavail: 4_096 }, { bytes: 0, files: 0 });
  assert.equal(diskPressure({ ...disk, bavail: 50 }), undefined);
  assert.match(diskPressure({ ...disk, bavail: 49 })?.message ?? '', /low on disk space/);
});
