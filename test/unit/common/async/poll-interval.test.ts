import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pollInterval } from '../../../../common/async/poll-interval.ts';

test('who looks again and again leaves the processor to what it waits for', () => {
  assert.equal(pollInterval(0.1, 10), 10);
  assert.equal(pollInterval(20, 10), 400);
  assert.equal(pollInterval(5_000, 10), 1_000);
});
