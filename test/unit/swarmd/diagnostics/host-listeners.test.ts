import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findHostListeners } from '../../../../swarmd/diagnostics/host-listeners.ts';
import type { ClusterCall } from '../../../../swarmd/node-rpc/cluster-call.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

/** The number of nodes dialed in each event loop turn, if a dial takes 1 ms and other work `otherMs`. */
async function dialsPerTurn(otherMs: number): Promise<number[]> {
  let now = 0;
  const turns = [0];
  const clock = Object.assign(new VirtualClock(), { monotonic: () => now });
  const call = {
    nodes: Array.from({ length: 50 }, (_, i) => ({ name: `n${i}`, isUp: true })),
    async ask() {
      now++;
      turns.push(turns.pop()! + 1);
      throw new Error('connection refused');
    },
  } as unknown as ClusterCall;
  const yieldTurn = async () => {
    now += otherMs;
    turns.push(0);
  };
  await findHostListeners({ call, clock, yieldTurn }, []);
  return turns;
}

test('the port check dials nodes in time slices, until its timeout', async () => {
  assert.deepEqual(await dialsPerTurn(0), Array(10).fill(5));
  assert.deepEqual(await dialsPerTurn(600), [5, 5, 0]);
});
