import { test } from 'node:test';
import { assertSeeds } from './batch/assert-seeds.ts';
import { seedRange } from './batch/batch.ts';
import type { Suite } from './batch/messages.ts';
import { REGRESSION_SEEDS } from './regression-seeds.ts';

/** `simulation.test.ts` runs more with drawn faults, and `seeds.long.test.ts` more of each suite. */
const RUNS: Readonly<Record<Suite, number>> = { drawn: 0, all: 6, data: 20, load: 2 };

for (const faults of Object.keys(RUNS) as Suite[]) {
  const seeds = [...seedRange(1, RUNS[faults]), ...REGRESSION_SEEDS[faults]];
  if (seeds.length === 0) continue;
  test(`the fixed seeds and the regression seeds pass with --faults ${faults}`, (t) =>
    assertSeeds(t, faults, seeds));
}
