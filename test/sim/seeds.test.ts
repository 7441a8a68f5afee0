import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Suite } from './batch/messages.ts';
import { seedRange, testSeeds } from './batch/test-seeds.ts';
import { REGRESSION_SEEDS } from './regression-seeds.ts';
import { runSimulation } from './run.ts';

test('the same seed gives the same run, event for event', async () => {
  const [a, b, other] = [
    await runSimulation({ seed: 3 }),
    await runSimulation({ seed: 3 }),
    await runSimulation({ seed: 4 }),
  ];
  assert.deepEqual(a, b);
  assert.notEqual(a.hash, other.hash);
});

testSeeds('drawn', seedRange(1_001, 2));
testSeeds('all', seedRange(1, 3));
testSeeds('data', seedRange(1, 6));
testSeeds('load', seedRange(1, 1));
for (const [faults, seeds] of Object.entries(REGRESSION_SEEDS))
  if (faults !== 'releases') testSeeds(faults as Suite, seeds);
