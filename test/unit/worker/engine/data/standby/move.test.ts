import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { type TestContext, test } from 'node:test';
import { keptName } from '../../../../../../common/data/backups/kept-name.ts';
import type { Transfer } from '../../../../../../manager/index.ts';
import { VolumeStamp_State as State } from '../../../../../../proto/gen/swarm/volumes.ts';
import { copierOf } from '../transfer/nodes.ts';
import { AS_ROOT, MIB, snapshot, writeAt } from '../transfer/trees.ts';
import { pathOn, signal, standbyPair } from './pair.ts';

const move: Transfer = {
  id: 'move',
  volume: 'data',
  fromNodeId: 'a',
  toNodeId: 'b',
  epoch: 1,
  isStamped: true,
};

/** Changes the volume after a sync, and moves it up to the switch of its owner. */
async function install(t: TestContext) {
  const pair = await standbyPair(t, ['data']);
  const { a, b, sync, trees } = pair;
  const files = ['same', 'written', 'private'];
  for (const file of files) fs.writeFileSync(pathOn(a, 'data', file), randomBytes(2 * MIB));
  await sync('1');
  const snapshot = trees(a);
  writeAt(pathOn(a, 'data', 'written'), MIB, 'changed');
  fs.chmodSync(pathOn(a, 'data', 'private'), 0o400);
  const mover = copierOf({ a, b });
  await mover.check(move, signal);
  await mover.copy(move, { isFinal: true, signal, onProgress: () => {} });
  await mover.install(move, signal);
  assert.deepEqual(trees(b), trees(a));
  assert.deepEqual(
    files.map((file) => fs.statSync(pathOn(b, 'data', file)).nlink),
    [2, 1, 1],
  );
  return { ...pair, mover, snapshot };
}

test('a move that fails at its last step leaves the standby copy whole', AS_ROOT, async (t) => {
  const { b, mover, promote, snapshot, trees } = await install(t);
  await assert.rejects(promote('1'), /a move has brought a newer copy/);
  await mover.discard(move, signal);
  await promote('1');
  assert.deepEqual(trees(b), snapshot);
});

test("a standby update leaves a failed move's copy whole", AS_ROOT, async (t) => {
  const { a, b, mover, standbyTrees, sync, trees } = await install(t);
  const installed = trees(b);
  await mover.discard(move, signal);
  const expected = a.volumes.stampOf('data') ?? assert.fail();
  const desired = { ...expected, state: State.ACTIVE, transfer: '' };
  await a.volumes.stamps.change({ name: 'data', expected, desired });
  writeAt(pathOn(a, 'data', 'same'), MIB, 'later');
  await sync('2');
  assert.deepEqual(await standbyTrees(), trees(a));
  assert.deepEqual(trees(b), installed);
});

test('a completed move ends the standby copy whose files it took', AS_ROOT, async (t) => {
  const { a, b, promote, trees } = await install(t);
  const expected = b.volumes.stampOf('data') ?? assert.fail();
  const desired = { ...expected, state: State.ACTIVE, transfer: '' };
  await b.volumes.stamps.change({ name: 'data', expected, desired });
  await assert.rejects(promote('1'), /no standby copy|interrupted/);
  assert.deepEqual(await b.standbys.list(), []);
  assert.deepEqual(trees(b), trees(a));
});

for (const moment of ['before', 'during']) {
  test(
    `a volume that is emptied ${moment} its move does not consume its standby copy`,
    AS_ROOT,
    async (t) => {
      const { a, b, standbyTrees, sync, trees } = await standbyPair(t, ['data']);
      fs.writeFileSync(pathOn(a, 'data', 'file'), 'good');
      await sync('1');
      const full = trees(a);
      const mover = copierOf({ a, b });
      const empty = () => fs.rmSync(pathOn(a, 'data', 'file'));
      if (moment === 'before') empty();
      await mover.check(move, signal);
      if (moment === 'during') empty();
      await mover.copy(move, { isFinal: true, signal, onProgress: () => {} });
      if (moment === 'during')
        await assert.rejects(mover.install(move, signal), /lost most of its files during the move/);
      else {
        await mover.install(move, signal);
        const expected = b.volumes.stampOf('data') ?? assert.fail();
        await b.volumes.stamps.change({
          name: 'data',
          expected,
          desired: { ...expected, state: State.ACTIVE, transfer: '' },
        });
      }
      assert.deepEqual(await standbyTrees(), full);
    },
  );
}

test(
  'a move back keeps the copy that was left, if the volume was emptied meanwhile',
  AS_ROOT,
  async (t) => {
    const { a, b, trees } = await standbyPair(t, ['data']);
    fs.writeFileSync(pathOn(a, 'data', 'file'), 'good');
    const [full] = trees(a);
    const mover = copierOf({ a, b });
    const transfer = async (one: Transfer) => {
      await mover.copy(one, { isFinal: true, signal, onProgress: () => {} });
      await mover.install(one, signal);
    };
    await transfer(move);
    for (const [{ volumes }, state] of [
      [a, State.MOVED],
      [b, State.ACTIVE],
    ] as const) {
      const expected = volumes.stampOf('data') ?? assert.fail();
      await volumes.stamps.change({
        name: 'data',
        expected,
        desired: { ...expected, state, transfer: '' },
      });
    }
    fs.rmSync(pathOn(b, 'data', 'file'));
    await transfer({ ...move, id: 'back', fromNodeId: 'b', toNodeId: 'a' });
    assert.deepEqual(snapshot(pathOn(a, keptName('data', 'back'))), full);
  },
);
