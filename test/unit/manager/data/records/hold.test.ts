import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { HOLD_LEASE_MS } from '../../../../../manager/data/holds/expiry.ts';
import { holdVolume } from '../../../../../manager/data/holds/leased-hold.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { MoveBench } from './move-bench.ts';

const REQUEST = { volume: 'data', nodeId: 'a', reason: 'a backup' };

function acquire(bench: MoveBench, { control = bench.control, volume = 'data' } = {}) {
  const { store, clock, random } = bench;
  const manager = {
    control,
    readLocal: store.view.bind(store),
    subscribe: store.subscribe.bind(store),
  };
  return holdVolume(
    { manager, clock, random },
    { ...REQUEST, volume },
    new AbortController().signal,
  );
}

async function held(bench: MoveBench, options?: Parameters<typeof acquire>[1]) {
  const [hold] = await Promise.all([acquire(bench, options), bench.run()]);
  return hold;
}

for (const policy of ['pin', 'prefer', 'any']) {
  test(`a hold keeps a task with the policy ${policy} stopped on all nodes, across leaders`, async (t) => {
    const bench = await MoveBench.start(t, ['db', { policy }], ['other', { volumes: ['other'] }]);
    const hold = await held(bench);
    await bench.newLeader();
    await bench.run(2 * HOLD_LEASE_MS);
    assert.deepEqual(bench.running(), ['other.1@a']);
    const pending = bench.tasks().filter(({ status }) => status?.state === TaskState.PENDING);
    assert.equal(pending.length, 1);
    assert.match(pending[0]?.status?.err ?? '', /waiting for a volume move, backup or restore/);
    assert.equal(hold.signal.aborted, false);

    await hold.release();
    await bench.run();
    assert.match(bench.running().join(), policy === 'any' ? /^db.1@.,/ : /^db.1@a,/);
  });
}

test('a hold stops a global service on one node only, also if the volume is named after it', async (t) => {
  const mode = { $case: 'global', global: {} } as const;
  const bench = await MoveBench.start(t, [
    'log',
    { mode, policy: 'any', volumes: ['log-{{.Node.Hostname}}'] },
  ]);
  const hold = await held(bench, { volume: 'log-a' });
  assert.deepEqual(bench.running(), ['log.0@b', 'log.0@c']);
  await hold.release();
  await bench.run();
  assert.deepEqual(bench.running(), ['log.0@a', 'log.0@b', 'log.0@c']);
});

test('a holder that cannot renew learns of it before the tasks start again', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  const renewVolumeHold = () => Promise.reject(new SwarmError('SWM_NO_LEADER', 'no leader'));
  const hold = await held(bench, { control: { ...bench.control, renewVolumeHold } });
  await bench.run(HOLD_LEASE_MS - 2_000);
  assert.deepEqual([hold.signal.aborted, bench.running()], [true, []]);
  await bench.run(3_000);
  assert.deepEqual([bench.holds(), bench.running()], [[], ['db.1@a']]);
});

test('holds and moves exclude each other, and only the holder renews or releases', async (t) => {
  const bench = await MoveBench.start(t, ['db']);
  await held(bench);
  await assert.rejects(acquire(bench), /volume data on a is held for a backup/);
  await assert.rejects(bench.move(), /volume data on a is held for a backup/);
  const stranger = { ...REQUEST, holder: 'stranger' };
  await assert.rejects(bench.control.renewVolumeHold(stranger), { code: 'SWM_NOT_FOUND' });
  await bench.control.releaseVolumeHold(stranger);
  assert.deepEqual(bench.holds(), ['a/data']);
});

test('a running job is not interrupted: the hold waits for it, and then fails without having begun', async (t) => {
  const replicatedJob = { totalCompletions: 1, maxConcurrent: 1 };
  const bench = await MoveBench.start(t, [
    'job',
    { mode: { $case: 'replicatedJob', replicatedJob } },
  ]);
  await Promise.all([
    assert.rejects(acquire(bench), /a run of the job job is using volume data/),
    bench.run(5_000).then(() => {
      assert.deepEqual(bench.holds(), []);
      return bench.run(6_000);
    }),
  ]);
  assert.deepEqual([bench.holds(), bench.running()], [[], ['job.0@a']]);
});
