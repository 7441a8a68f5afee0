import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProposalQueue } from '../../../../../manager/consensus/loop/proposal-queue.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

const [a, b] = [Uint8Array.of(1), Uint8Array.of(2)];

test('proposals wait for the batch in flight, and leave no timer behind', () => {
  const clock = new VirtualClock();
  const queue = new ProposalQueue(clock, () => assert.fail('woken'));
  assert.equal(queue.isDue(false), false);
  assert.equal(queue.push(a), 1);
  assert.equal(queue.isDue(true), false);
  assert.equal(queue.push(b), 2);
  assert.equal(queue.isDue(false), true);
  assert.deepEqual(queue.take(), [a, b]);
  assert.equal(clock.pending, 0);
});

test('a slow commit delays each batch by at most 10 ms, however many proposals follow', () => {
  const clock = new VirtualClock();
  let wakes = 0;
  const queue = new ProposalQueue(clock, () => wakes++);
  for (const round of [1, 2]) {
    for (let ms = 0; ms < 10; ms++) {
      queue.push(a);
      assert.equal(queue.isDue(true), false);
      clock.pass(1);
    }
    assert.deepEqual([wakes, queue.isDue(true), queue.take().length], [round, true, 10]);
  }
});
