import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Files } from '../../../../../common/system/storage/files.ts';
import type { MemberStatus } from '../../../../../manager/consensus/types.ts';
import { QuorumNotifier } from '../../../../../manager/health/alerts/quorum/notifier.ts';
import type { StorageFault } from '../../../../../manager/model/health/storage-fault.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { AlertWorld } from './alert-world.ts';

const [FIRING, RESOLVED] = ['firing quorum-lost b', 'resolved quorum-lost b'];

/** The notifier of `b`, one of five managers. */
async function survivor(t: TestContext, webhooks?: string[]) {
  const world = await AlertWorld.start(t, webhooks);
  const disk = { text: undefined as string | undefined, isFull: false };
  const diskGuard = { fault: undefined as StorageFault | undefined, onChange: () => () => {} };
  let members: MemberStatus[] = [];
  let changed = () => {};
  const see = (reachable: string, leader = '') => {
    members = [...'abcde'].map((nodeId, index) => {
      const status = { self: nodeId === 'b', leader: nodeId === leader };
      return {
        nodeId,
        raftId: index + 1,
        reachable: reachable.includes(nodeId),
        ...status,
      } as MemberStatus;
    });
    changed();
  };
  const start = async () => {
    const runner = runnerOf(QuorumNotifier, {
      ...world.context,
      postWebhook: world.postWebhook,
      diskGuard,
      statePath: 'quorum-alert.json',
      files: {
        read: async () => disk.text,
        async write(_path: string, text: string) {
          if (disk.isFull) throw new Error('ENOSPC');
          disk.text = text;
        },
      } as unknown as Files,
      consensus: {
        members: () => members,
        onMembers(listener) {
          changed = listener;
          return () => {};
        },
      },
    });
    t.after(() => runner.stop());
    await runner.start();
    return runner;
  };
  see('abcde', 'a');
  let runner = await start();
  const restart = async () => {
    await runner.stop();
    runner = await start();
  };
  return { world, disk, diskGuard, see, restart };
}

test('a lost quorum starts and ends one alert, across restarts', async (t) => {
  const { world, see, restart } = await survivor(t);
  see('bc');
  assert.deepEqual(await world.after(29), []);
  assert.deepEqual(await world.after(3), [FIRING]);
  await restart();
  assert.deepEqual(await world.after(600), [FIRING]);
  await restart();
  see('b', 'b');
  assert.deepEqual(await world.after(600), [FIRING, RESOLVED]);
  const [start, end] = world.requests.map(({ notification }) => notification.alerts[0]!);
  assert.match(start!.summary, /reaches 2 of 5/);
  assert.equal(start!.id, end!.id);
});

test('elections raise no alert', async (t) => {
  const { world, see } = await survivor(t);
  for (const leader of ['', 'c', '', 'd']) {
    see('bcde', leader);
    assert.deepEqual(await world.after(20), []);
  }
});

test('a second survivor leaves the alert to the first, for five minutes', async (t) => {
  const { world, see } = await survivor(t);
  see('ab');
  assert.deepEqual(await world.after(290), []);
  assert.deepEqual(await world.after(20), [FIRING]);
});

test('a receiver that was down gets start and end in order, and delays no other', async (t) => {
  const { world, see, restart } = await survivor(t, ['ops', 'pager']);
  world.respond = (url) => (url.includes('pager') ? 503 : 200);
  see('b');
  await world.after(60);
  see('abc', 'a');
  assert.deepEqual(await world.after(3), [FIRING, RESOLVED]);
  await restart();
  world.respond = () => 200;
  assert.deepEqual(await world.after(600, 'pager'), [FIRING, RESOLVED]);
  assert.equal(new Set(world.requests.map(({ notification }) => notification.id)).size, 4);
});

test('neither a damaged file nor a full disk holds the alert back', async (t) => {
  const { world, disk, see, restart } = await survivor(t);
  Object.assign(disk, { text: '{"outbox":', isFull: true });
  await restart();
  see('b');
  assert.deepEqual(await world.after(60), [FIRING]);
});

test('a manager whose Raft stops alerts at once, and once although it restarts and fails again', async (t) => {
  const { world, disk, diskGuard, see } = await survivor(t);
  disk.isFull = true;
  for (let failures = 0; failures < 3; failures++) {
    diskGuard.fault = { stage: 'stopped', cause: 'EIO' };
    see('b');
    assert.deepEqual(await world.after(3), ['firing store-unwritable b']);
    diskGuard.fault = undefined;
    see('abcde', 'a');
    await world.after(15);
  }
  assert.deepEqual((await world.after(20)).slice(1), ['resolved store-unwritable b']);
});
