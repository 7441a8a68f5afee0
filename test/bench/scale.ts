/**
 * Three managers with 100 and with 1,000 agents, and 30 tasks per node: joining, starting all tasks, one
 * more service, a rolling update and a failover. Fails on a needless election, a live node marked down, a
 * rescheduled task, or if a time or the memory grows more than 1.2 times as fast as the cluster.
 *
 *   npm run bench -- scale [-- [--freeze] ROUNDS [NODES…]]
 *
 * With `--freeze` the leader is stopped instead of killed, so no connection closes, as in a power loss.
 */
import { parseArgs } from 'node:util';
import { type Row, runRound } from './scale/round.ts';
import { type Figure, median, print } from './support/report.ts';

const GROWTH_MARGIN = 1.2;

const options = { freeze: { type: 'boolean' } } as const;
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [rounds = 1, ...given] = positionals.map(Number);
const sizes = (given.length > 0 ? given : [100, 1_000]).sort((a, b) => a - b);
if (![rounds, ...sizes.map((size) => size / 10)].every((n) => Number.isInteger(n) && n > 0)) {
  throw new Error('usage: scale [--freeze] [ROUNDS [NODES…]], with NODES a multiple of 10');
}
const [smallest = 1, largest = 1] = [sizes[0], sizes.at(-1)];
const growthMax = (GROWTH_MARGIN * largest) / smallest;

const results = new Map(sizes.map((size) => [size, [] as (readonly Row[])[]]));
const failures: string[] = [];
for (let round = 0; round < rounds; round++) {
  for (const size of sizes) {
    const { rows, violations } = await runRound(size, values.freeze ? 'SIGSTOP' : 'SIGKILL');
    results.get(size)?.push(rows);
    failures.push(...violations.map((violation) => `${size} nodes: ${violation}`));
  }
}

print(
  'Three managers, 30 tasks per node',
  sizes.toReversed().map((size) => ({ name: `${size} nodes`, figures: figuresOf(size) })),
);
failures.push(...excessiveGrowth());
for (const failure of failures) console.log(`FAILED: ${failure}`);
if (failures.length > 0) process.exitCode = 1;
else console.log('No needless election, no live node marked down, no task rescheduled.');

function figuresOf(size: number): Figure[] {
  const all = results.get(size) ?? [];
  return (all[0] ?? []).map(({ what, unit, isBounded }, index) => ({
    what,
    unit,
    samples: all.map((rows) => rows[index]?.value ?? Number.NaN),
    better: 'lower',
    ...(isBounded && sizes.length > 1 && { target: `≤ ${growthMax} ×` }),
  }));
}

function excessiveGrowth(): string[] {
  const large = figuresOf(largest);
  return figuresOf(smallest).flatMap(({ what, samples, target }, index) => {
    const growth = median(large[index]?.samples ?? []) / median(samples);
    return target && !(growth <= growthMax) ? [`${what} grew ${growth.toFixed(1)} ×`] : [];
  });
}
