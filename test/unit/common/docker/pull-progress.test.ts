import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  preparingMessage,
  pullProgressIn,
  pullProgressText,
} from '../../../../common/docker/images/pull-progress.ts';

test('how far an image is can be read from what a node writes', () => {
  const sizes = { current: 212e6, total: 480e6 };
  for (const arrival of [sizes, { ...sizes, from: 'n1' }]) {
    assert.deepEqual(pullProgressIn(preparingMessage(pullProgressText(arrival))), arrival);
  }
  const named = pullProgressText({ ...sizes, from: 'n1' }, () => 'worker-2');
  assert.equal(named, '212 of 480 MB, from worker-2');
  assert.equal(pullProgressIn('preparing'), undefined);
});
