import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Suite } from './messages.ts';
import { commandFor } from './report.ts';
import { runOrder } from './run-order.ts';

export function seedRange(start: number, runs: number): number[] {
  return Array.from({ length: runs }, (_, at) => start + at);
}

/** Declares a test for each seed, named by the command that repeats it. */
export function testSeeds(faults: Suite, seeds: readonly number[]): void {
  for (const seed of seeds) {
    test(commandFor({ seed, faults }), async () => {
      const { failure, elections, operations } = await runOrder({ seed, faults });
      assert.ifError(failure);
      const least = faults === 'drawn' ? 20 : 0;
      assert.ok(elections > 0 && operations > least, 'the seed does next to nothing');
    });
  }
}
