import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pino } from 'pino';
import { type EvictableKind, Reclaimer } from '../../../../worker/engine/disk/reclaimer.ts';

/** With one item of each kind. sysfs reports no usage, however full this machine is. */
function reclaimerOf(...kinds: EvictableKind[]) {
  const reclaimer = new Reclaimer({ logger: pino({ level: 'silent' }) }, { dir: '/sys' });
  const evicted: string[] = [];
  for (const kind of kinds)
    reclaimer.register(kind, async () => !evicted.includes(kind) && evicted.push(kind) > 0);
  return { reclaimer, evicted };
}

test('the cheapest kinds go first, and no more than needed', async () => {
  const { reclaimer, evicted } = reclaimerOf('pulled-images', 'snapshots', 'build-cache');
  reclaimer.register('built-images', () => Promise.reject(new Error('no leader')));
  await reclaimer.reclaim(() => evicted.length === 2);
  assert.deepEqual(evicted, ['build-cache', 'snapshots']);
});

test('nothing goes for more than the whole disk, or for another filesystem', async () => {
  const { reclaimer, evicted } = reclaimerOf('build-cache');
  await assert.rejects(
    reclaimer.require(() => assert.fail('too large')),
    /too large/,
  );
  await reclaimer.reclaim(() => false, { dir: '/proc' });
  assert.deepEqual(evicted, []);
});

test('logs go only after a write has failed without the caches', async () => {
  const { reclaimer, evicted } = reclaimerOf('kept-logs', 'build-cache');
  const seen: string[] = [];
  const write = async () => {
    seen.push(evicted.join());
    throw new Error('pull failed', { cause: new Error('no space left on device') });
  };
  await assert.rejects(
    reclaimer.retrying(() => Promise.reject(new Error('denied'))),
    /denied/,
  );
  await assert.rejects(reclaimer.retrying(write), /pull failed/);
  assert.deepEqual(seen, ['', 'build-cache', 'build-cache,kept-logs']);
});

test("a workload's own full filesystem costs a node with space no logs or updates", async () => {
  const { reclaimer, evicted } = reclaimerOf('kept-logs', 'standby-updates', 'snapshots');
  const write = () => Promise.reject(new Error('no space left on device'));
  await assert.rejects(reclaimer.retryingWorkload(write, () => true));
  assert.equal(evicted.length, 0);
  await assert.rejects(reclaimer.retryingWorkload(write));
  assert.deepEqual(evicted, ['snapshots']);
});
