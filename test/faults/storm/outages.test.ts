import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Attempt, longestOutage } from './outages.ts';

/** One attempt each 100 ms: `.` was answered, `x` was not. */
const attempts = (text: string): Attempt[] =>
  [...text].map((letter, i) => ({ beganAt: i * 100, ok: letter === '.' }));

test('an outage lasts from the first failure to the next answer', () => {
  assert.equal(longestOutage(attempts('....'), { from: 0, to: 400 }), 0);
  assert.equal(longestOutage(attempts('.x..xxx.'), { from: 0, to: 800 }), 300);
});

test('one that has not ended lasts until now', () => {
  assert.equal(longestOutage(attempts('..xx'), { from: 0, to: 1_000 }), 800);
});

test('what began outside of the time that is asked for does not count', () => {
  assert.equal(longestOutage(attempts('xxx..x..xxx'), { from: 300, to: 800 }), 100);
});

test('where nothing was tried, nothing failed', () => {
  assert.equal(longestOutage([], { from: 0, to: 1_000 }), 0);
});

test('with a time of quiet, answers between failures do not end an outage', () => {
  const every = attempts('.x.x.x.......x....');
  assert.equal(longestOutage(every, { from: 0, to: 1_800 }), 100);
  assert.equal(longestOutage(every, { from: 0, to: 1_800, quietMs: 300 }), 500);
  assert.equal(longestOutage(attempts('x.x.'), { from: 0, to: 400, quietMs: 300 }), 300);
});
