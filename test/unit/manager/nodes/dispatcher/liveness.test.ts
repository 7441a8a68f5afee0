import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Liveness } from '../../../../../manager/nodes/dispatcher/liveness/liveness.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

const PERIOD_MS = 5_000;

function watching(...nodeIds: readonly string[]) {
  const clock = new VirtualClock();
  const dead: string[] = [];
  const machinesUp = new Set<string>();
  const liveness = new Liveness({
    clock,
    random: seededRandom(1),
    period: () => PERIOD_MS,
    swarmSize: () => nodeIds.length,
    isMachineUp: async (nodeId) => machinesUp.has(nodeId),
    onDead: (nodeId) => dead.push(nodeId),
  });
  for (const nodeId of nodeIds) liveness.beat(nodeId);
  return { clock, dead, liveness, machinesUp };
}

test('a node without heartbeats is dead after the grace', () => {
  const { clock, dead } = watching('a');
  clock.pass(3.5 * PERIOD_MS);
  assert.deepEqual(dead, ['a']);
});

test('a manager that got no processor time first reads the heartbeats that came meanwhile', () => {
  const { clock, dead, liveness } = watching('a', 'b');
  clock.freeze(20 * PERIOD_MS);
  assert.deepEqual(dead, []);
  liveness.beat('a');
  clock.pass(1.5 * PERIOD_MS);
  assert.deepEqual(dead, ['b']);
});

test('heartbeats that arrived during a stall are read first, wherever the grace period ends in it', () => {
  for (let startMs = 8_000; startMs <= 11_000; startMs += 100) {
    for (const stallMs of [2_500, 5_000, 8_000]) {
      const { clock, dead, liveness } = watching('a');
      clock.pass(startMs);
      // Timers run before socket I/O.
      clock.freeze(stallMs);
      assert.deepEqual(dead, [], `a stall of ${stallMs} ms after ${startMs} ms`);
      liveness.beat('a');
      clock.pass(2 * PERIOD_MS);
      assert.deepEqual(dead, []);
    }
  }
});

test('a gossip report that follows a stall does not cut the wait for heartbeats', async () => {
  const { clock, dead, liveness, machinesUp } = watching('a');
  machinesUp.add('a');
  clock.setTimer(1, () => liveness.gossip('a', true, 'peer'));
  clock.freeze(20 * PERIOD_MS);
  await clock.advance(0.5 * PERIOD_MS);
  assert.deepEqual(dead, []);
  await clock.advance(PERIOD_MS);
  assert.deepEqual(dead, ['a']);
});

test('the grace period stops growing at 1,000 nodes', () => {
  const { clock, dead } = watching(...Array.from({ length: 2_000 }, (_, index) => `n${index}`));
  clock.pass(11.5 * PERIOD_MS);
  assert.equal(dead.length, 0);
  clock.pass(3 * PERIOD_MS);
  assert.equal(dead.length, 2_000);
});

test('gossip shortens the grace of a node that is gone, and not of one whose daemon is restarted', async () => {
  const { clock, dead, liveness, machinesUp } = watching('gone', 'upgraded', 'stopped');
  machinesUp.add('upgraded').add('stopped');
  for (const nodeId of ['gone', 'upgraded', 'stopped']) liveness.gossip(nodeId, true, 'peer');
  await clock.advance(2 * PERIOD_MS);
  assert.deepEqual(dead, ['gone']);
  liveness.beat('upgraded');
  await clock.advance(1.4 * PERIOD_MS);
  assert.deepEqual(dead, ['gone', 'stopped']);
});

test('a node that gossip hears again while its machine is looked for gets all of its grace', async () => {
  const { clock, dead, liveness } = watching('a');
  liveness.gossip('a', true, 'peer');
  clock.pass(2 * PERIOD_MS);
  liveness.gossip('a', false, 'peer');
  await clock.advance(0.5 * PERIOD_MS);
  assert.deepEqual(dead, []);
  await clock.advance(PERIOD_MS);
  assert.deepEqual(dead, ['a']);
});
