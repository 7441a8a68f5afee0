import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';
import { NodeLoopProbe } from '../../../../swarmd/metrics/loop-probe.ts';

test('a turn that works for long is seen, and time without work is not', async () => {
  const probe = new NodeLoopProbe();
  probe.start();
  await wait(1);
  probe.read(0);
  const end = performance.now() + 120;
  while (performance.now() < end);
  await wait(200);
  const { longestMs } = probe.read(0);
  probe.stop();
  assert.ok(longestMs >= 119, `${longestMs} ms`);
  // Nobody else ran in this process: what is more, others had the processor for.
  assert.equal(probe.read(0).longestMs, 0);
});
