import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import type { Transfer } from '../../../../../../manager/index.ts';
import {
  VolumeStamp_State as State,
  VolumeStamp,
} from '../../../../../../proto/gen/swarm/volumes.ts';
import { copierOf, type VolumeNode, volumeNode } from './nodes.ts';
import { AS_ROOT } from './trees.ts';

const { signal } = new AbortController();
const name = 'data';
const there: Transfer = {
  id: 'there',
  volume: name,
  fromNodeId: 'a',
  toNodeId: 'b',
  epoch: 1,
  isStamped: true,
};
const back: Transfer = { ...there, id: 'back', fromNodeId: 'b', toNodeId: 'a' };

const fileOn = ({ volumes }: VolumeNode) => join(volumes.inspect(name).mountpoint, 'file');

function setState({ volumes }: VolumeNode, state: State): Promise<void> {
  const expected = volumes.stampOf(name);
  return volumes.stamps.change({
    name,
    expected,
    desired: expected && { ...expected, state, transfer: '' },
  });
}

async function setUp(t: TestContext) {
  const [a, b] = [await volumeNode(t), await volumeNode(t)];
  await a.volumes.create({ name });
  await a.volumes.stamps.use({
    name,
    target: '/db',
    user: { service: 'db', slot: 1, isPinned: true },
  });
  writeFileSync(fileOn(a), 'first');
  const copier = copierOf({ a, b });
  const install = async (transfer: Transfer) => {
    await copier.copy(transfer, { isFinal: true, signal, onProgress: () => {} });
    await copier.install(transfer, signal);
  };
  return { a, b, copier, install, stamp: a.volumes.stampOf(name) };
}

test(
  'a move passes the stamp on, and returns to a copy with stopped containers',
  AS_ROOT,
  async (t) => {
    const { a, b, copier, install, stamp } = await setUp(t);
    await install(there);
    assert.deepEqual(a.volumes.stampOf(name), {
      ...stamp,
      state: State.OUTGOING,
      transfer: 'there',
    });
    assert.deepEqual(VolumeStamp.fromPartial({ ...b.volumes.stampOf(name) }), {
      ...stamp,
      generation: 2,
      state: State.INCOMING,
      transfer: 'there',
    });
    await assert.rejects(copier.check({ ...there, id: 'other' }, signal), /is being moved/);
    await Promise.all([
      assert.rejects(a.volumes.acquire([name], 'container', signal), /stale, because it was moved/),
      b.volumes.checkMountable(name, signal),
      setState(a, State.MOVED),
      setState(b, State.ACTIVE),
    ]);
    await copier.discard(there, signal);
    writeFileSync(fileOn(b), 'second');

    t.mock.method(a.volumes, 'users', () => ['stopped']);
    await install(back);
    await copier.discard(back, signal);
    await assert.rejects(a.volumes.checkMountable(name, signal), /stale/);
    await setState(b, State.ACTIVE);
    writeFileSync(fileOn(b), 'third');
    await install({ ...back, id: 'again' });
    assert.equal(readFileSync(fileOn(a), 'utf8'), 'third');
    assert.equal(a.volumes.stampOf(name)?.generation, 3);
  },
);

test('a move never overwrites a superseded copy', AS_ROOT, async (t) => {
  const { a, b, copier, install } = await setUp(t);
  await install(there);
  await setState(a, State.SUPERSEDED);
  await setState(b, State.ACTIVE);
  await assert.rejects(copier.check(back, signal), /data of its own/);
  await assert.rejects(install(back), /data of its own/);
});

test(
  "a failed move's installed copy stays as a stale one, and an older leader's move seals nothing",
  AS_ROOT,
  async (t) => {
    const { a, b, copier, install, stamp } = await setUp(t);
    await install(there);
    await copier.discard(there, signal);
    assert.equal(b.volumes.stampOf(name)?.state, State.MOVED);
    assert.deepEqual(readFileSync(fileOn(b)), readFileSync(fileOn(a)));
    await b.volumes.remove(name, false);
    await setState(a, State.ACTIVE);
    await install({ ...there, id: 'older', isStamped: false });
    assert.deepEqual(a.volumes.stampOf(name), stamp);
    assert.equal(b.volumes.stampOf(name)?.state, State.ACTIVE);
    assert.notEqual(b.volumes.stampOf(name)?.id, stamp?.id);
  },
);

test('a restore continues an active stamp only, even without its directory', AS_ROOT, async (t) => {
  const { a, stamp } = await setUp(t);
  const { backups } = a.transfers;
  const chunks: Buffer[] = [];
  await backups.backUp(name, true, { signal, write: async (chunk) => void chunks.push(chunk) });
  const restore = async (id: string) => {
    const ref = { id, volume: name, force: true };
    await backups.unpack(ref, false, { signal, input: Readable.from(chunks) });
    await backups.replace(ref, signal);
    return a.volumes.stampOf(name);
  };
  rmSync(a.volumes.directoryOf(name), { recursive: true });
  assert.deepEqual(await restore('one'), { ...stamp, generation: 2 });
  await setState(a, State.MOVED);
  assert.notEqual((await restore('two'))?.id, stamp?.id);
  assert.equal(readFileSync(fileOn(a), 'utf8'), 'first');
});

test('a restore without an entry for "." keeps the owner and mode', AS_ROOT, async (t) => {
  const { a } = await setUp(t);
  const { mountpoint } = a.volumes.inspect(name);
  chownSync(mountpoint, 999, 998);
  chmodSync(mountpoint, 0o750);
  const ref = { id: 'one', volume: name, force: true };
  const input = Readable.from([execFileSync('sh', ['-c', 'tar -c *'], { cwd: mountpoint })]);
  await a.transfers.backups.unpack(ref, false, { signal, input });
  await a.transfers.backups.replace(ref, signal);
  const { gid, mode, uid } = statSync(mountpoint);
  assert.deepEqual([uid, gid, mode & 0o7777], [999, 998, 0o750]);
});
