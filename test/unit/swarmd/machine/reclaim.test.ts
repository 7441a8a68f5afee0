import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ProcessMemory, reclaimWhenIdle } from '../../../../swarmd/machine/reclaim.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;
const ALL_STEPS = ['shrink', 'shrink', 'shrink', 'trim'];

function start(isIdle: boolean) {
  const clock = new VirtualClock();
  const state = { isIdle, rss: 100 * MIB };
  const steps: string[] = [];
  const memory: ProcessMemory = {
    rss: () => state.rss,
    shrinkHeap: async () => void steps.push('shrink'),
    trim: async () => void steps.push('trim'),
  };
  void reclaimWhenIdle({ clock, isIdle: () => state.isIdle, memory });
  const stepsWithin = async (ms: number) => {
    await clock.advance(ms);
    return steps.splice(0);
  };
  return { state, stepsWithin };
}

test('memory is reclaimed once the daemon is idle', async () => {
  const { state, stepsWithin } = start(false);
  assert.deepEqual(await stepsWithin(2 * MINUTE_MS), []);
  state.isIdle = true;
  assert.deepEqual(await stepsWithin(MINUTE_MS), ALL_STEPS);
});

test('the heap shrinks again only after growth, and at most every ten minutes', async () => {
  const { state, stepsWithin } = start(true);
  assert.deepEqual(await stepsWithin(MINUTE_MS), ALL_STEPS);
  assert.deepEqual(await stepsWithin(11 * MINUTE_MS), ['trim']);
  state.rss += 20 * MIB;
  assert.deepEqual(await stepsWithin(7 * MINUTE_MS), []);
  assert.deepEqual(await stepsWithin(3 * MINUTE_MS), ALL_STEPS);
});

test('a daemon that stays busy keeps its heap, and only trims', async () => {
  const { stepsWithin } = start(false);
  assert.deepEqual(await stepsWithin(11 * MINUTE_MS), ['trim']);
});

test('short pauses between bursts drop no code', async () => {
  const { state, stepsWithin } = start(false);
  for (let pause = 0; pause < 5; pause++) {
    state.isIdle = true;
    assert.deepEqual(await stepsWithin(20_000), []);
    state.isIdle = false;
    await stepsWithin(10_000);
  }
});
