import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimProcess } from './sim-process.ts';
import { Trace } from './trace.ts';
import { World } from './world.ts';

/** Ends the loops below if the world does not, so that the test fails instead of hanging. */
const ROUNDS_MAX = 100_000;

function newWorld(seed = 1): World {
  return new World({ trace: new Trace() }, { seed });
}

test('a timer that re-arms for the remaining time reaches its deadline', async () => {
  for (let seed = 1; seed <= 200; seed++) {
    const world = newWorld(seed);
    const random = world.random();
    // A young process in an old world: its clock has finer floating-point steps than the world's.
    await world.run(20_000 * (1 + random.float()));
    const { clock } = new SimProcess(world, { name: 'm1', clockRate: 0.8 + 0.4 * random.float() });
    const deadline = 5_000 * random.float();
    let timers = 0;
    const wait = () => {
      const remaining = deadline - clock.monotonic();
      if (remaining > 0 && ++timers < 10) clock.setTimer(remaining, wait);
    };
    wait();
    await world.run(10_000);
    assert.ok(timers <= 2, `seed ${seed}: ${timers} timers for one deadline`);
  }
});

for (const stepMs of [0, 1e-9]) {
  test(`a run fails when its events are ${stepMs} ms apart for ever`, async () => {
    const world = newWorld();
    const process = new SimProcess(world, { name: 'm1' });
    const again = () => {
      if (world.events < ROUNDS_MAX) process.schedule(stepMs, again);
    };
    process.schedule(42, again);
    await assert.rejects(world.run(1_000), /virtual time stands still at 42.000 ms.* in m1/);
  });
}

test('a run fails when a timer keeps re-arming for a deadline in the past', async () => {
  const world = newWorld();
  const { clock } = new SimProcess(world, { name: 'm1' });
  const reconcile = () => {
    if (world.events < ROUNDS_MAX) clock.setTimer(-clock.monotonic(), reconcile);
  };
  reconcile();
  await assert.rejects(world.run(2_000), /busy loop in m1.*reconcile/s);
});

test('many events are no stall as long as time advances', async () => {
  const world = newWorld();
  const { clock } = new SimProcess(world, { name: 'm1' });
  const again = () => void clock.setTimer(2, again);
  again();
  await world.run(30_000);
  assert.ok(world.events >= 15_000);
});
