import assert from 'node:assert/strict';
import { test } from 'node:test';
import { arrivalIn, arrivalText, preparingMessage } from '../../common/image-arrival.ts';

test('how far an image is can be read from what a node writes', () => {
  const sizes = { current: 212e6, total: 480e6 };
  for (const arrival of [sizes, { ...sizes, from: 'n1' }]) {
    assert.deepEqual(arrivalIn(preparingMessage(arrivalText(arrival))), arrival);
  }
  const named = arrivalText({ ...sizes, from: 'n1' }, () => 'worker-2');
  assert.equal(named, '212 of 480 MB, from worker-2');
  assert.equal(arrivalIn('preparing'), undefined);
});
