import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../../../../common/async/clock.ts';
import { dataVersionOf } from '../../../../../../common/data/lineage.ts';
import { VolumeStamp } from '../../../../../../proto/gen/swarm/volumes.ts';
import { punchHole } from '../../../../../../worker/runtime/system/file-syscalls.ts';
import fc from '../../../../../support/fast-check.ts';
import { applyEdits, someEdits } from '../transfer/edits.ts';
import { volumeNode } from '../transfer/nodes.ts';
import { AS_ROOT, allocated, MIB, plantTree, snapshot, writeAt } from '../transfer/trees.ts';
import { cutAfter, pathOn, signal, standbyPair } from './pair.ts';

test('a standby copy is no volume until it is promoted, with all metadata', AS_ROOT, async (t) => {
  const { a, b, copier, promote, sync, trees } = await standbyPair(t, ['data']);
  await sync('empty');
  plantTree(pathOn(a, 'data'));
  const { volumes } = await sync('full');
  const stamp = a.volumes.stampOf('data');
  assert.deepEqual(b.volumes.list(), []);
  assert.deepEqual(await copier.list('b', signal), [
    {
      volume: 'data',
      snapshotId: 'full',
      takenAtMs: 1,
      dataId: stamp?.id,
      lineage: a.volumes.stampOf('data')?.lineage,
      generation: 1,
      bytes: volumes[0]?.bytes,
    },
  ]);
  await assert.rejects(promote('empty'), /no standby copy of volume data/);
  assert.deepEqual(await promote('full'), { kept: [] });
  assert.deepEqual(trees(b), trees(a));
  assert.deepEqual(VolumeStamp.fromPartial({ ...b.volumes.stampOf('data') }), {
    ...stamp,
    generation: 5,
  });
  assert.deepEqual(b.volumes.inspect('data').labels, { tier: 'db' });
  await assert.rejects(sync('late'), /newer generation/);
});

test('only the changed pages are sent, and nothing for an unchanged volume', AS_ROOT, async (t) => {
  const { a, b, standbyTrees, sync, trees } = await standbyPair(t, ['data']);
  const [table, size] = [pathOn(a, 'data', 'table'), 10 * MIB];
  fs.writeFileSync(table, randomBytes(size));
  await sync('1');
  assert.equal((await sync('2')).sentBytes, 0);
  for (let at = 0; at < size; at += 100 * 4_096) writeAt(table, at, randomBytes(4_096));
  const { sentBytes } = await sync('3');
  assert.ok(sentBytes > size / 100 && sentBytes < size / 50, `${sentBytes}`);
  const index = join(b.dir, '.standby', (await b.standbys.list())[0]?.dir ?? '', 'index');
  assert.doesNotMatch(fs.readFileSync(index, 'utf8'), /hashes/, 'they would grow with the bytes');
  assert.deepEqual(await standbyTrees(), trees(a));
});

test('new holes reach the standby copy', AS_ROOT, async (t) => {
  const { a, b, promote, sync, trees } = await standbyPair(t, ['data']);
  const fd = fs.openSync(pathOn(a, 'data', 'table'), 'w');
  t.after(() => fs.closeSync(fd));
  fs.writeSync(fd, randomBytes(3 * MIB));
  await sync('1');
  punchHole(fd, 0, 1.75 * MIB);
  punchHole(fd, 2 * MIB, MIB);
  await sync('2');
  await promote('2');
  assert.deepEqual(trees(b), trees(a));
  assert.ok(allocated(pathOn(b, 'data', 'table')) < MIB / 2);
});

test('an interrupted first copy is not listed, and resumes', AS_ROOT, async (t) => {
  const { a, faults, standbyTrees, sync, trees } = await standbyPair(t, ['data']);
  fs.writeFileSync(pathOn(a, 'data', 'table'), randomBytes(4 * MIB));
  faults.push(cutAfter(3.5 * MIB));
  await assert.rejects(sync('1'), { code: 'SWM_UNAVAILABLE' });
  assert.deepEqual(await standbyTrees(), []);
  assert.ok((await sync('2')).sentBytes < 1.1 * MIB);
  assert.deepEqual(await standbyTrees(), trees(a));
});

test("damage to one volume's changes advances no volume of the group", AS_ROOT, async (t) => {
  const { a, faults, standbyTrees, sync, trees } = await standbyPair(t, ['data', 'wal']);
  await sync('1');
  const before = trees(a);
  for (const name of ['data', 'wal']) fs.writeFileSync(pathOn(a, name, 'file'), 'precious');
  faults.push(undefined, async function* (frames) {
    for await (const chunk of frames)
      yield Buffer.from(chunk.toString('latin1').replace('precious', 'previous'), 'latin1');
  });
  await assert.rejects(sync('2'), { code: 'SWM_DAMAGED' });
  assert.deepEqual(await standbyTrees(), before);
});

test("a deposed leader's sync cannot commit after a later one", AS_ROOT, async (t) => {
  const { b, sources, sync } = await standbyPair(t, ['data']);
  await sync('1');
  const { target } = b.standbys;
  const late = { id: 'late', snapshotId: 'late', volumes: sources(), takenAtMs: 9 };
  await target.begin(late, signal);
  assert.deepEqual(await target.admit(late, await b.standbys.list(), signal), []);
  await sync('2');
  await assert.rejects(target.commit(late, signal), { code: 'SWM_UNAVAILABLE' });
  assert.equal((await b.standbys.list())[0]?.snapshotId, '2');
});

test('neither an older generation nor other data replaces a standby copy', AS_ROOT, async (t) => {
  const { a, copier, sources, sync } = await standbyPair(t, ['data']);
  await sync('1');
  const older = sources().map((source) => ({ ...source, generation: 0 }));
  await assert.rejects(sync('2', older), /newer generation/);
  await a.volumes.remove('data', true);
  await a.volumes.create({ name: 'data' });
  await assert.rejects(sync('3'), /may be its last copy/);
  await copier.discard(
    { nodeId: 'b', volume: 'data', reason: { kind: 'released', snapshotId: '1' } },
    signal,
  );
  await sync('4');
});

test('one volume in use keeps the whole group from being promoted', AS_ROOT, async (t) => {
  const { b, promote, sync } = await standbyPair(t, ['data', 'wal']);
  await sync('1');
  await b.volumes.create({ name: 'wal' });
  await b.volumes.acquire(['wal'], 'container', signal);
  await assert.rejects(promote('1'), /volume wal is in use/);
  assert.equal(b.volumes.has('data'), false);
});

test('a node with a damaged catalog starts, and keeps the files', AS_ROOT, async (t) => {
  const { b, standbyTrees, sync } = await standbyPair(t, ['data']);
  await sync('1');
  await b.staging.stop();
  const before = await standbyTrees();
  fs.truncateSync(join(b.dir, '.standby/catalog.json'), 20);
  const restarted = await volumeNode(t, systemClock, { dir: b.dir });
  await assert.rejects(restarted.standbys.list(), { code: 'SWM_DAMAGED' });
  await restarted.staging.stop();
  assert.deepEqual(await standbyTrees(), before);
});

test(
  'after any edits and cuts, the standby copy is the last complete snapshot',
  AS_ROOT,
  async (t) => {
    const round = fc.record({
      edits: someEdits,
      cutAt: fc.option(fc.nat(9_000), { freq: 2 }),
      isShared: fc.boolean(),
    });
    const property = fc.asyncProperty(
      fc.array(round, { minLength: 3, maxLength: 5 }),
      async (rounds) => {
        const { a, b, faults, standbyTrees, sync, trees } = await standbyPair(t, ['data']);
        fs.mkdirSync(pathOn(a, 'data', 'd'));
        fs.writeFileSync(pathOn(a, 'data', 'b'), Buffer.alloc(1.2 * MIB, 'text'));
        let complete: unknown[] = [];
        const seeded = new Map<string, unknown>();
        for (const [i, { cutAt, edits, isShared }] of [
          ...rounds,
          { edits: [], cutAt: null, isShared: false },
        ].entries()) {
          if (isShared && complete.length > 0) {
            await b.standbys.seed(
              'data',
              dataVersionOf(a.volumes.stampOf('data') ?? assert.fail()),
              join(b.dir, `seed${i}`),
              signal,
            );
            seeded.set(`seed${i}`, complete[0]);
          }
          applyEdits(pathOn(a, 'data'), edits);
          faults[0] = cutAt === null ? undefined : cutAfter(cutAt);
          const hasSynced = await sync(`${i}`).catch((error) =>
            assert.notEqual(cutAt, null, error),
          );
          if (hasSynced) complete = trees(a);
          assert.deepEqual(await standbyTrees(), complete);
        }
        for (const [name, tree] of seeded) assert.deepEqual(snapshot(pathOn(b, name)), tree);
      },
    );
    await fc.assert(property, { numRuns: Number(process.env['SWARM_TEST_RUNS'] ?? 6) });
  },
);
