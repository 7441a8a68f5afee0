import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Snapshotter,
  type SnapshotterComponents,
  type SnapshotterInit,
} from '../../../../manager/consensus/snapshot/snapshotter.ts';

test('a log of few large entries is compacted before it fills the memory', () => {
  const isDue = (entries: number) => {
    const components = { tail: { bytes: entries * 2 ** 20 } } as SnapshotterComponents;
    const init = { policy: { interval: 10_000, keep: 500 } } as SnapshotterInit;
    return new Snapshotter(components, init).isDue(entries);
  };
  assert.deepEqual([isDue(50), isDue(100)], [false, true]);
});
