import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { install } from '../../../../../../worker/engine/data/install.ts';
import { copierOf, type VolumeNode } from '../transfer/nodes.ts';
import { AS_ROOT, MIB } from '../transfer/trees.ts';
import { pathOn, signal, standbyPair } from './pair.ts';

const MOVE = { volume: 'data', fromNodeId: 'a', toNodeId: 'b', epoch: 1, isStamped: true };

function preallocate(path: string, bytes: number): void {
  execFileSync('fallocate', ['--length', `${bytes}`, path]);
}

/** Like InnoDB: most bytes are preallocated, and become holes in a copy. */
async function database(t: TestContext) {
  const pair = await standbyPair(t, ['data']);
  const { a, b } = pair;
  fs.writeFileSync(pathOn(a, 'data', 'table'), randomBytes(MIB));
  preallocate(pathOn(a, 'data', 'log'), 4 * MIB);
  preallocate(pathOn(a, 'data', 'temporary'), 2 * MIB);
  await pair.sync('1');
  const mover = copierOf({ a, b });
  const move = async (id: string, deletedAtShutdown: string) => {
    const transfer = { ...MOVE, id };
    await mover.check(transfer, signal);
    fs.rmSync(pathOn(a, 'data', deletedAtShutdown));
    await mover.copy(transfer, { isFinal: true, signal, onProgress: () => {} });
    await mover.install(transfer, signal);
  };
  return { ...pair, move, mover };
}

async function assertOnlyRealLossCounts(node: VolumeNode): Promise<void> {
  const lastFull = async () => (await node.standbys.inspect('data', signal))?.lineage?.lastFull;
  assert.equal(await lastFull(), 0);
  fs.truncateSync(pathOn(node, 'data', 'table'));
  assert.equal(await lastFull(), 1);
}

test('the holes of a restored volume are no loss', AS_ROOT, async (t) => {
  const { a, b } = await database(t);
  const dir = join(b.dir, '.restored');
  fs.cpSync(pathOn(a, 'data'), join(dir, '_data'), { recursive: true });
  for (const size of [0, 4 * MIB]) {
    for (const file of ['log', 'temporary']) fs.truncateSync(join(dir, '_data', file), size);
  }
  const source = { kind: 'backup', lineage: a.volumes.stampOf('data')?.lineage } as const;
  await install(b.volumes, [{ name: 'data', dir, labels: {}, source, keptAs: '' }]);
  await assertOnlyRealLossCounts(b);
});

test('the holes of a promoted volume are no loss', AS_ROOT, async (t) => {
  const { b, promote } = await database(t);
  await promote('1');
  await assertOnlyRealLossCounts(b);
});

test("the holes of a volume that moves to its standby's node are no loss", AS_ROOT, async (t) => {
  const { b, move } = await database(t);
  await move('move', 'temporary');
  await assertOnlyRealLossCounts(b);
});

test(
  'a move that was refused for a loss keeps the standby copy if repeated',
  AS_ROOT,
  async (t) => {
    const { a, b, move, mover, standbyTrees } = await database(t);
    const [full, desired] = [await standbyTrees(), a.volumes.stampOf('data')];
    await assert.rejects(move('first', 'log'), /lost most of its files/);
    await mover.discard({ ...MOVE, id: 'first' }, signal);
    await a.volumes.stamps.change({ name: 'data', expected: a.volumes.stampOf('data'), desired });
    preallocate(pathOn(a, 'data', 'log'), 4 * MIB);
    await move('second', 'log');
    assert.equal(fs.statSync(pathOn(b, 'data', 'table')).nlink, 1);
    assert.deepEqual(await standbyTrees(), full);
    assert.equal((await b.standbys.inspect('data', signal))?.lineage?.lastFull, 1);
  },
);
