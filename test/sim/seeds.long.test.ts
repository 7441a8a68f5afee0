import { test } from 'node:test';
import { assertSeeds } from './batch/assert-seeds.ts';
import { seedRange } from './batch/batch.ts';
import type { Suite } from './batch/messages.ts';

/** Above the seeds of `npm test`. */
const START = 2_001;
const RUNS: Readonly<Record<Suite, number>> = { drawn: 30, all: 60, data: 200, load: 15 };

for (const faults of Object.keys(RUNS) as Suite[]) {
  test(`${RUNS[faults]} more fixed seeds pass with --faults ${faults}`, (t) =>
    assertSeeds(t, faults, seedRange(START, RUNS[faults])));
}
