// Restarts a node from the state of its disk at each step of an operation.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import type { TestContext } from 'node:test';
import { systemClock } from '../../../../../../common/async/clock.ts';
import { type VolumeNode, volumeNode } from '../transfer/nodes.ts';
import { MIB, writeAt } from '../transfer/trees.ts';
import { type Pair, pathOn, standbyPair } from './pair.ts';

const NAMES = ['data', 'wal'];

/** Runs `check` on the directory as a crash left it. */
export type Image = (check: (dir: string) => Promise<void>) => Promise<void>;

export interface Disk {
  readonly dir: string;
  capture(): Image;
}

export async function crashDuringSync(t: TestContext, disk: Disk, isFirst: boolean): Promise<void> {
  const pair = await filledPair(t, disk);
  const old = pair.trees(pair.a);
  if (!isFirst) await pair.sync('old');
  for (const name of NAMES) writeAt(pathOn(pair.a, name, 'table'), MIB - 2, 'changed');
  fs.renameSync(pathOn(pair.a, 'data', 'note'), pathOn(pair.a, 'data', 'renamed'));
  fs.linkSync(pathOn(pair.a, 'data', 'table'), pathOn(pair.a, 'data', 'twin'));
  const outcomes: string[] = [];
  await afterEachCrash(
    t,
    disk,
    () => pair.sync('new'),
    async (node) => {
      const id = (await node.standbys.list())[0]?.snapshotId ?? 'none';
      if (outcomes.at(-1) !== id) outcomes.push(id);
      if (id === 'none') return;
      await pair.promote(id, node);
      assert.deepEqual(pair.trees(node), id === 'old' ? old : pair.trees(pair.a));
    },
  );
  assert.deepEqual(outcomes, [isFirst ? 'none' : 'old', 'new']);
}

export async function crashDuringPromotion(t: TestContext, disk: Disk): Promise<void> {
  const pair = await filledPair(t, disk);
  await pair.b.volumes.create({ name: 'wal' });
  fs.writeFileSync(pathOn(pair.b, 'wal', 'unique'), 'canary');
  await pair.sync('one');
  const outcomes: number[] = [];
  await afterEachCrash(
    t,
    disk,
    () => pair.promote('one'),
    async (node) => {
      const promoted = NAMES.filter((name) => node.volumes.stampOf(name)?.generation === 5).length;
      if (outcomes.at(-1) !== promoted) outcomes.push(promoted);
      const { kept } = await pair.promote('one', node);
      assert.deepEqual(pair.trees(node), pair.trees(pair.a));
      assert.deepEqual(await node.standbys.list(), []);
      await node.volumes.prune({ all: true, selects: () => true });
      assert.deepEqual(
        kept.map((name) => fs.readFileSync(pathOn(node, name, 'unique'), 'utf8')),
        ['canary'],
      );
    },
  );
  assert.deepEqual(outcomes, [0, NAMES.length]);
}

async function filledPair(t: TestContext, { dir }: Disk): Promise<Pair> {
  const pair = await standbyPair(t, NAMES, { dir });
  // The collector would change the disk during a capture.
  await pair.b.staging.stop();
  for (const name of NAMES) {
    writeAt(pathOn(pair.a, name, 'table'), MIB - 20_000, randomBytes(40_000));
    fs.writeFileSync(pathOn(pair.a, name, 'note'), name);
  }
  return pair;
}

async function afterEachCrash(
  t: TestContext,
  disk: Disk,
  action: () => Promise<unknown>,
  check: (node: VolumeNode) => Promise<void>,
): Promise<void> {
  const images: Image[] = [];
  const captureBefore = <K extends string>(
    owner: Record<K, (...args: never[]) => unknown>,
    name: K,
  ) => {
    const original = owner[name];
    owner[name] = (...args) => {
      images.push(disk.capture());
      return original(...args);
    };
    return () => {
      owner[name] = original;
    };
  };
  const hooks = [
    captureBefore<'rename'>(fs.promises, 'rename'),
    captureBefore<'rm'>(fs.promises, 'rm'),
    // Follows the content of each entry.
    captureBefore<'chownSync'>(fs, 'chownSync'),
  ];
  syncBuiltinESMExports();
  await action().finally(() => {
    for (const restore of hooks) restore();
    syncBuiltinESMExports();
  });
  images.push(disk.capture());
  t.diagnostic(`${images.length} crash points`);
  for (const image of images) {
    await image(async (dir) => {
      const node = await volumeNode(t, systemClock, { dir });
      await check(node).finally(() => node.staging.stop());
    });
  }
}
