import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type DownloadReport,
  REGISTRY,
  Tracker,
} from '../../../../../worker/runtime/image/exchange/tracker.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

function setUp() {
  const clock = new VirtualClock();
  const tracker = new Tracker({ clock });
  const turn = (nodeId: string, at = 0, more: Partial<DownloadReport> = {}) =>
    tracker.turn(nodeId, {
      ...{ key: 'blob', at, left: 1_000_000 - at, waits: true, whole: false, idleMs: 0 },
      ...{ registry: true, holders: [], failed: [] },
      ...more,
    });
  /** `a` reads from a registry that is known to be slow. */
  const readSlowly = async () => {
    turn('a');
    await clock.advance(1_000);
    turn('a');
  };
  return { clock, turn, readSlowly };
}

test('all ask a registry that is fast', async () => {
  const { clock, turn } = setUp();
  for (const nodeId of ['a', 'b', 'c']) assert.equal(turn(nodeId), REGISTRY);
  await clock.advance(1_000);
  assert.equal(turn('a', 400_000), REGISTRY);
  assert.equal(turn('b', 350_000), REGISTRY);
  assert.equal(turn('d'), REGISTRY);
  turn('a', 1_000_000, { whole: true });
  assert.equal(turn('b', 600_000), REGISTRY, 'also when another node has all of it');
  assert.equal(turn('e'), REGISTRY, 'while somebody finds it fast');
  for (const nodeId of ['b', 'c', 'd', 'e']) turn(nodeId, 1_000_000, { whole: true });
  assert.equal(turn('f'), 'a');
});

test('a registry is fast when nodes are busy with what it sends, however long that takes', async () => {
  const { clock, turn } = setUp();
  for (const nodeId of ['a', 'b']) assert.equal(turn(nodeId, 0, { waits: false }), REGISTRY);
  await clock.advance(1_000);
  assert.equal(turn('a', 300, { waits: false }), REGISTRY);
  assert.equal(turn('b', 200, { waits: false }), REGISTRY);
  assert.equal(turn('c', 0, { waits: false }), REGISTRY);
  await clock.advance(1_000);
  assert.equal(turn('b', 300, { waits: true }), 'a', 'until it keeps them waiting');
  await clock.advance(3_000);
  assert.equal(turn('a', 300, { waits: false }), REGISTRY);
  assert.equal(turn('d', 0, { waits: false }), 'c', 'or sends nothing');
});

test('when it turns out to be slow, one goes on, and the others form a tree below it', async () => {
  const { clock, turn } = setUp();
  for (const nodeId of ['a', 'b', 'c']) assert.equal(turn(nodeId), REGISTRY);
  await clock.advance(1_000);
  assert.equal(turn('a', 300), REGISTRY);
  assert.equal(turn('b', 200), 'a');
  assert.equal(turn('c', 100), 'a');
  assert.equal(turn('d'), 'b');
});

test('one node asks a slow registry, and the others form a tree below it', async () => {
  const { readSlowly, turn } = setUp();
  await readSlowly();
  const sources = ['b', 'c', 'd', 'e', 'f', 'g'].map((nodeId) => turn(nodeId));
  assert.deepEqual(sources, ['a', 'a', 'b', 'c', 'b', 'c']);
  assert.equal(turn('a', 10), REGISTRY, 'and nobody is sent to one that waits for itself');
  assert.equal(turn('d', 5), 'b', 'which may have more than it has told');
});

test('a node that has all of it is asked first', () => {
  const { turn } = setUp();
  turn('a', 10, { whole: true });
  assert.equal(turn('b'), 'a');
  assert.equal(turn('c', 0, { registry: false }), 'a');
  assert.equal(turn('d', 0, { holders: ['x'] }), 'x');
  assert.equal(turn('e', 0, { registry: false, failed: ['a', 'x', 'b', 'c', 'd'] }), undefined);
});

test('while nothing comes from the registry, another node tries it as well', async () => {
  const { clock, readSlowly, turn } = setUp();
  await readSlowly();
  turn('b');
  await clock.advance(3_000);
  assert.equal(turn('a', 0, { idleMs: 3_000 }), REGISTRY, 'the first one goes on');
  assert.equal(turn('b', 0, { idleMs: 3_000 }), REGISTRY);
  assert.equal(turn('c'), 'b');
  assert.equal(turn('a', 100), REGISTRY);
  assert.equal(turn('b', 0), 'a', 'and follows the one that has got something');
});

test('a node that is not heard of, or sends nothing, is left', async () => {
  const { clock, readSlowly, turn } = setUp();
  await readSlowly();
  assert.equal(turn('b'), 'a');
  await clock.advance(6_000);
  assert.equal(turn('b', 10), REGISTRY);
  turn('c', 100, { whole: true });
  assert.equal(turn('d'), 'c');
  assert.equal(turn('d', 0, { idleMs: 5_000 }), 'b');
});

test('a new tracker learns from the downloads that go on', () => {
  const { turn } = setUp();
  assert.equal(turn('a', 10), REGISTRY);
  assert.equal(turn('b', 50), REGISTRY, 'who is ahead waits for nobody');
  assert.equal(turn('a', 11), 'b');
});
