import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../../common/log/logger.ts';
import {
  ROUND_MS,
  SILENT_ROUNDS,
  Watchdog,
} from '../../../../../worker/runtime/containerd/watchdog.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

const NEVER = new Promise(() => {});

/** A watchdog in a world that the test changes; `done` is all that it did there. */
function watching(init: {
  isAwaited?: boolean;
  hasEnded?: boolean;
  isGone?: boolean;
  answers?: boolean;
}) {
  const clock = new VirtualClock();
  const world = { ...init };
  const done: string[] = [];
  const ask = (whom: string) => {
    done.push(`ask ${whom}`);
    return world.answers ? Promise.reject(new Error('an answer all the same')) : NEVER;
  };
  const watchdog = new Watchdog({
    clock,
    logger: silentLogger,
    containerd: {
      isAwaited: () => world.isAwaited ?? false,
      ask: () => ask('containerd'),
      kill: async () => void done.push('kill containerd'),
    },
    shims: {
      unreaped: () => (world.hasEnded ? { exitCode: 3, shimPid: 41 } : undefined),
      isGone: () => world.isGone ?? false,
      ask,
      kill: (pid) => done.push(`kill ${pid}`),
    },
  });
  watchdog.start();
  const kills = () => done.filter((what) => what.startsWith('kill'));
  const rounds = (count: number) => clock.advance(count * ROUND_MS);
  return { clock, done, kills, rounds, watchdog };
}

test('at rest nobody is asked', async () => {
  const { done, rounds, watchdog } = watching({});
  void watchdog.watch('web', 42, NEVER);
  await rounds(100);
  assert.deepEqual(done, []);
});

test('who answers is not killed, however long its work takes', async () => {
  const { done, kills, rounds, watchdog } = watching({
    isAwaited: true,
    hasEnded: true,
    answers: true,
  });
  void watchdog.watch('web', 42, NEVER);
  await rounds(100);
  assert.deepEqual(new Set(done), new Set(['ask containerd', 'ask web']));
  assert.deepEqual(kills(), []);
});

test('a silent containerd is asked once, and killed once', async () => {
  const { done, rounds } = watching({ isAwaited: true });
  await rounds(SILENT_ROUNDS);
  assert.deepEqual(done, ['ask containerd']);
  await rounds(100);
  assert.deepEqual(done, ['ask containerd', 'kill containerd']);
});

test('a containerd that does not tell of an exit is doubted, though nobody else waits for it', async () => {
  const { done, rounds, watchdog } = watching({ isGone: true });
  void watchdog.watch('web', 42, NEVER);
  await rounds(100);
  assert.deepEqual(done, ['ask containerd', 'kill containerd']);
});

test('time in which the whole host stood still is no silence', async () => {
  const { clock, kills, rounds } = watching({ isAwaited: true });
  await rounds(1);
  clock.freeze(3_600_000);
  await rounds(1);
  assert.deepEqual(kills(), []);
});

test('the silent shim of a container that has ended is killed, and the exit code kept', async () => {
  const { kills, rounds, watchdog } = watching({ hasEnded: true });
  let end = () => {};
  const exitCode = watchdog.watch('web', 42, new Promise<void>((resolve) => (end = resolve)));
  await rounds(2);
  assert.deepEqual(kills(), ['kill 41']);
  end();
  assert.equal(await exitCode, 3);
  await rounds(100);
  assert.deepEqual(kills(), ['kill 41']);
});
