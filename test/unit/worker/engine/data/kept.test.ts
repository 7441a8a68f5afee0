import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../../common/async/clock.ts';
import { KeptCause, KeptCopy } from '../../../../../proto/gen/swarm/volumes.ts';
import {
  type KeptFiles,
  KeptVolumes,
} from '../../../../../worker/engine/data/kept/kept-volumes.ts';
import { scanTree } from '../../../../../worker/engine/data/kept/scan-tree.ts';
import { setXattr } from '../../../../../worker/runtime/system/file-syscalls.ts';
import { volumeNode } from './transfer/nodes.ts';
import { AS_ROOT } from './transfer/trees.ts';

/** The kept copies `a` and `b`, with the same files. */
async function duplicates(t: TestContext, cause = KeptCause.STANDBY) {
  const { volumes } = await volumeNode(t);
  const time = { now: 0 };
  const files: KeptFiles = {
    scan: async (name, withContent) => scanTree(volumes.inspect(name).mountpoint, withContent),
    stampedAt: async () => 0,
  };
  const kept = new KeptVolumes({ volumes, files, clock: { ...systemClock, now: () => time.now } });
  const create = async (name: string) => {
    const { mountpoint: dir } = await volumes.create({ name });
    for (const file of ['x', 'y']) fs.writeFileSync(`${dir}/${file}`, 'same');
    await volumes.stamps.separate(name, KeptCopy.fromPartial({ volume: 'data', cause }));
    return { name, dir, stamp: volumes.stampOf(name)! };
  };
  const [a, b] = [await create('a'), await create('b')];
  /** Returns the removal of `b`. */
  const compare = async () => {
    const [original, own] = [await kept.scan(a, true), await kept.scan(b, true)];
    return () => kept.remove(b, { kind: 'duplicate', original, own });
  };
  return { a, b, compare, kept, time, volumes };
}

test('a duplicate goes, although its times, holes and host names differ', AS_ROOT, async (t) => {
  const { a, b, compare } = await duplicates(t);
  fs.appendFileSync(`${a.dir}/x`, Buffer.alloc(3e6 - 4));
  fs.truncateSync(`${b.dir}/x`, 3e6);
  fs.utimesSync(`${b.dir}/y`, 1, 1);
  setXattr(b.dir, 'trusted.swarm.hosts.1', 'AAAA');
  await (await compare())();
  assert.deepEqual([a.dir, b.dir].map(fs.existsSync), [true, false]);
});

const EDITS: Record<string, (dir: string) => void> = {
  content: (dir) => fs.writeFileSync(`${dir}/x`, 'sane'),
  name: (dir) => fs.renameSync(`${dir}/y`, `${dir}/z`),
  mode: (dir) => fs.chmodSync(`${dir}/x`, 0o400),
  owner: (dir) => fs.chownSync(dir, 1, 1),
  xattr: (dir) => setXattr(`${dir}/x`, 'user.note', 'AAAA'),
  link(dir) {
    fs.rmSync(`${dir}/y`);
    fs.linkSync(`${dir}/x`, `${dir}/y`);
  },
};

for (const [what, edit] of Object.entries(EDITS)) {
  test(`a copy with another ${what} stays`, AS_ROOT, async (t) => {
    const { b, compare } = await duplicates(t);
    edit(b.dir);
    await assert.rejects(await compare(), /differs/);
  });
}

test('a comparison ends with time, an edit, or a use of the copy', async (t) => {
  const { b, compare, kept, time, volumes } = await duplicates(t);
  const remove = await compare();
  time.now += 50_000;
  await assert.rejects(remove, /expired/);
  fs.appendFileSync(`${b.dir}/x`, '!');
  await assert.rejects(remove, /differs/);
  await volumes.stamps.use({ name: 'b', user: { service: 'db', slot: 1, isPinned: true } });
  await assert.rejects(kept.remove(b, { kind: 'confirmed' }), /no longer that kept copy/);
  assert.ok(fs.existsSync(b.dir));
});

test('a copy of an earlier release goes only when confirmed, by its own stamp', async (t) => {
  const { a, b, compare, kept } = await duplicates(t, KeptCause.UNKNOWN);
  await assert.rejects(await compare(), /only a user/);
  await assert.rejects(kept.remove({ ...b, stamp: a.stamp }, { kind: 'confirmed' }), /no longer/);
  await kept.remove(b, { kind: 'confirmed' });
  assert.ok(!fs.existsSync(b.dir));
});

test("a user's removal of the original waits for its pin", async (t) => {
  const { a, compare, kept, volumes } = await duplicates(t);
  const remove = await compare();
  await kept.pin(a, 'pin', 7);
  const removal = volumes.remove('a', false);
  await remove();
  assert.equal(volumes.stampOf('a')?.kept?.keptAtMs, 7);
  await kept.unpin('pin');
  await removal;
  assert.deepEqual(volumes.list(), []);
});

test('a copy whose export has begun stays', async (t) => {
  const { compare, volumes } = await duplicates(t);
  await volumes.stamps.countSnapshot('b', undefined, 0);
  await assert.rejects(await compare(), /only a user/);
});
