import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drained } from '../../../netdriver/sandbox/drain.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

/** Milliseconds until a container is drained that still gets a connection every 50 ms for `busyMs`. */
async function timeOf({
  busyMs,
  followed = Promise.resolve(),
  convergenceMs,
}: {
  busyMs: number;
  followed?: Promise<unknown>;
  convergenceMs: number;
}): Promise<number> {
  const clock = new VirtualClock();
  const start = clock.now();
  const kernel = {
    acceptedConnections: () => Math.floor(Math.min(clock.now() - start, busyMs) / 50),
  };
  let end: number | undefined;
  void drained({ clock, kernel }, { netns: 'task', convergenceMs, followed }).then(() => {
    end = clock.now();
  });
  while (end === undefined) await clock.advance(10);
  return end - start;
}

test('a container that gets no more connections is drained when all had time to follow', async () => {
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 0 }), 700);
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 500 }), 700);
  assert.equal(await timeOf({ convergenceMs: 0, busyMs: 0 }), 200);
});

test('and later while a node still sends some', async () => {
  const end = await timeOf({ convergenceMs: 700, busyMs: 1_500 });
  assert.ok(end >= 1_700 && end <= 1_900, `${end} ms`);
});

test('but not for ever: connections may be its own', async () => {
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 60_000 }), 3_500);
});

test('a balancer of this node that is stuck keeps no container from its end', async () => {
  const followed = new Promise(() => undefined);
  assert.equal(await timeOf({ convergenceMs: 700, busyMs: 0, followed }), 3_200);
});
