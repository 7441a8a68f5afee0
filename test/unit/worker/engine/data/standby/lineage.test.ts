import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { dataVersionOf } from '../../../../../../common/data/lineage.ts';
import { KeptCopy_Reason } from '../../../../../../proto/gen/swarm/volumes.ts';
import { AS_ROOT } from '../transfer/trees.ts';
import { pathOn, signal, standbyPair } from './pair.ts';

async function filledPair(t: TestContext) {
  const pair = await standbyPair(t, ['data']);
  const { a, b } = pair;
  const helpers = {
    fill(count: number, text = 'good') {
      for (let i = 0; i < count; i++) fs.writeFileSync(pathOn(a, 'data', `${i}`), text);
    },
    empty() {
      for (const file of fs.readdirSync(pathOn(a, 'data'))) fs.rmSync(pathOn(a, 'data', file));
    },
    /** `REASON FILES TEXT` of each volume on the standby's node. */
    kept: () =>
      b.volumes.list().map(({ name }) => {
        const reason = KeptCopy_Reason[b.volumes.stampOf(name)?.kept?.reason ?? -1];
        return `${reason} ${fs.readdirSync(pathOn(b, name)).length} ${fs.readFileSync(pathOn(b, name, '0'))}`;
      }),
  };
  helpers.fill(10);
  await pair.sync('full');
  return { ...pair, ...helpers };
}

test('an emptied home leaves a kept copy unless a fuller one exists', AS_ROOT, async (t) => {
  const { a, empty, fill, kept, standbyTrees, sync, trees } = await filledPair(t);
  const cycle = async (count: number, text: string) => {
    fill(count, text);
    await sync(text);
    empty();
    await sync(`after ${text}`);
    assert.deepEqual(await standbyTrees(), trees(a));
    return kept();
  };
  assert.deepEqual(await cycle(10, 'first'), ['EMPTIED 10 first']);
  assert.deepEqual(await cycle(8, 'smaller'), ['EMPTIED 10 first']);
  assert.deepEqual(await cycle(12, 'larger'), ['EMPTIED 10 first', 'EMPTIED 12 larger']);
});

test(
  'a home that was empty when its task started counts as emptied, although it is full again',
  AS_ROOT,
  async (t) => {
    const { a, empty, fill, kept, sync } = await filledPair(t);
    empty();
    await a.volumes.stamps.checkFiles('data');
    fill(10, 'initialized');
    await sync('next');
    assert.deepEqual(kept(), ['EMPTIED 10 good']);
  },
);

test('a volume that may shrink leaves no copy', AS_ROOT, async (t) => {
  const { empty, kept, sources, sync } = await filledPair(t);
  empty();
  await sync(
    'next',
    sources().map((source) => ({ ...source, mayShrink: true })),
  );
  assert.deepEqual(kept(), []);
});

test(
  'a rewound home is refused however many snapshots it takes, and its adoption keeps the copy',
  AS_ROOT,
  async (t) => {
    const { a, fill, kept, standbyTrees, sync } = await filledPair(t);
    const stampFile = join(a.dir, 'data', 'stamp.json');
    const image = fs.readFileSync(stampFile);
    fill(10, 'newer');
    await sync('newer');
    const newer = await standbyTrees();
    fill(10, 'good');
    fs.writeFileSync(stampFile, image);
    await a.volumes.stamps.verify('data');
    for (const id of ['a', 'b', 'c']) await assert.rejects(sync(id), /behind its standby copy/);
    assert.deepEqual(await standbyTrees(), newer);

    const expected = a.volumes.stampOf('data') ?? assert.fail();
    await a.volumes.stamps.change({
      name: 'data',
      expected,
      desired: { ...expected, generation: 2 },
    });
    await sync('adopted');
    assert.deepEqual(kept(), ['DIVERGED 10 newer']);
  },
);

test('a cleanup keeps a copy that its successor does not contain', AS_ROOT, async (t) => {
  const { a, b, copier, empty, kept } = await filledPair(t);
  empty();
  const successor = await copier.inspect('a', 'data', signal);
  assert.deepEqual(successor, dataVersionOf(a.volumes.stampOf('data') ?? assert.fail()));
  await copier.discard(
    { nodeId: 'b', volume: 'data', reason: { kind: 'superseded', successor } },
    signal,
  );
  assert.deepEqual([kept(), await b.standbys.list()], [['EMPTIED 10 good'], []]);
});

test(
  'a deletion that spans several updates leaves the whole copy, and a smaller one is followed',
  AS_ROOT,
  async (t) => {
    const { a, fill, kept, sources, standbyTrees, sync, trees } = await filledPair(t);
    const remove = (file: number) => {
      fs.rmSync(pathOn(a, 'data', `${file}`), { force: true });
      return sync(`${file}-${kept().length}`, sources(), true);
    };
    for (const file of [9, 8, 7, 6, 5, 4]) await remove(file);
    assert.deepEqual(kept(), ['EMPTIED 10 good']);

    fill(10);
    await sync('refilled', sources(), true);
    assert.deepEqual([(await remove(9)).isDeferred, (await remove(9)).isDeferred], [true, false]);
    assert.deepEqual(await standbyTrees(), trees(a));
  },
);
