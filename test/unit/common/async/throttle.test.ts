import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Throttle } from '../../../../common/async/throttle.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

function throttled() {
  const clock = new VirtualClock(0);
  const times: number[] = [];
  const start = clock.monotonic();
  const throttle = new Throttle(clock, 20, () => times.push(clock.monotonic() - start));
  return { clock, times, throttle };
}

test('a request after a quiet time is served at once, and only once', async () => {
  const { clock, times, throttle } = throttled();
  throttle.request();
  await clock.advance(50);
  throttle.request();
  await clock.advance(50);
  assert.deepEqual(times, [0, 50]);
});

test('a burst is served once per interval, its last request too', async () => {
  const { clock, times, throttle } = throttled();
  for (let i = 0; i < 8; i++) {
    throttle.request();
    await clock.advance(3);
  }
  await clock.advance(100);
  assert.deepEqual(times, [0, 20, 40]);
});

test('flush serves a waiting request, and nothing else', async () => {
  const { clock, times, throttle } = throttled();
  throttle.flush();
  throttle.request();
  await clock.advance(5);
  throttle.request();
  throttle.flush();
  await clock.advance(100);
  assert.deepEqual(times, [0, 5]);
});
