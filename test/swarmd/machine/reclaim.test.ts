import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ProcessMemory, reclaimWhenIdle } from '../../../swarmd/machine/reclaim.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const MIB = 1024 * 1024;
const MINUTE_MS = 60_000;
const ALL_STEPS = ['shrink', 'trim', 'unmap'];

function start(cpuShare: number) {
  const clock = new VirtualClock();
  const state = { cpuShare, rss: 100 * MIB };
  const steps: string[] = [];
  let cpuMs = 0;
  let askedAt = clock.monotonic();
  const memory: ProcessMemory = {
    cpuMs() {
      cpuMs += (clock.monotonic() - askedAt) * state.cpuShare;
      askedAt = clock.monotonic();
      return cpuMs;
    },
    rss: () => state.rss,
    shrinkHeap: async () => void steps.push('shrink'),
    trim: async () => void steps.push('trim'),
    unmapExecutable: async () => void steps.push('unmap'),
  };
  void reclaimWhenIdle({ clock, memory });
  const stepsWithin = async (ms: number) => {
    await clock.advance(ms);
    return steps.splice(0);
  };
  return { state, stepsWithin };
}

test('memory is reclaimed once the daemon is idle', async () => {
  const { state, stepsWithin } = start(0.5);
  assert.deepEqual(await stepsWithin(2 * MINUTE_MS), []);
  state.cpuShare = 0.01;
  assert.deepEqual(await stepsWithin(MINUTE_MS), ALL_STEPS);
});

test('the heap shrinks again only after growth, and at most every ten minutes', async () => {
  const { state, stepsWithin } = start(0.01);
  assert.deepEqual(await stepsWithin(MINUTE_MS), ALL_STEPS);
  assert.deepEqual(await stepsWithin(11 * MINUTE_MS), ['trim']);
  state.rss += 20 * MIB;
  assert.deepEqual(await stepsWithin(8 * MINUTE_MS), []);
  assert.deepEqual(await stepsWithin(2 * MINUTE_MS), ALL_STEPS);
});

test('a daemon that stays busy keeps its heap, and only trims', async () => {
  const { stepsWithin } = start(0.5);
  assert.deepEqual(await stepsWithin(11 * MINUTE_MS), ['trim']);
});
