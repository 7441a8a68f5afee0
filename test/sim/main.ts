import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { runBatch } from './batch/batch.ts';
import type { Suite } from './batch/messages.ts';
import {
  commandFor,
  describeFailure,
  describeOutcome,
  describeRegressionSeeds,
  describeSummary,
} from './batch/report.ts';
import { RunnerProcess } from './batch/runner-process.ts';

const USAGE = `usage: npm run check -- sim [--runs N]     N new seeds, by default 300; prints a summary
                      [--start S]             the first seed; by default a random one
                      [--jobs J]              processes; by default one per CPU
                      [--minutes M]           starts no run after this time
       npm run check -- sim --seed S [--quiet]     one run, a line per event
  --faults drawn|all   each run draws which kinds of faults it has (default), or has all of them
  --faults data        the model test of volumes
  --faults releases    the model test of releases
  --faults load        canaries and autoscaling under modelled load`;
/** Seeds have 32 bits; this leaves space for those that follow the first. */
const START_MAX = 2 ** 31;

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    runs: { type: 'string', default: '300' },
    start: { type: 'string', default: `${randomInt(START_MAX)}` },
    jobs: { type: 'string', default: `${availableParallelism()}` },
    minutes: { type: 'string', default: 'Infinity' },
    faults: { type: 'string', default: 'drawn' },
    quiet: { type: 'boolean', default: false },
  },
});

const counts = [values.seed, values.runs, values.start, values.jobs];
const areIntegers = counts.every((text) => text === undefined || /^\d{1,15}$/.test(text));
const areInRange = Number(values.jobs) > 0 && Number(values.minutes) >= 0;
if (
  !areIntegers ||
  !areInRange ||
  !['drawn', 'all', 'data', 'releases', 'load'].includes(values.faults)
) {
  console.error(USAGE);
  process.exitCode = 2;
} else {
  const faults = values.faults as Suite;
  if (values.seed !== undefined) await runOne(Number(values.seed), faults);
  else await runMany(faults);
}

async function runOne(seed: number, faults: Suite): Promise<void> {
  const order = { seed, faults, trace: !values.quiet };
  // A pager may block the trace for as long as it likes.
  const runner = new RunnerProcess(order.trace ? { timeoutMs: Infinity } : {});
  const outcome = await runner.run(order);
  if (typeof outcome === 'string') return fail(describeFailure(order, outcome));
  runner.end();
  console.log(describeOutcome(outcome));
  const { failure } = outcome;
  if (!failure) return;
  fail(describeFailure(order, failure.stack ?? failure.message));
  console.log(describeRegressionSeeds(faults, [seed]));
}

async function runMany(faults: Suite): Promise<void> {
  const [start, runs, jobs, minutes] = [values.start, values.runs, values.jobs, values.minutes].map(
    Number,
  ) as [number, number, number, number];
  console.log(`To repeat: npm run check -- sim --start ${start} --runs ${runs} --faults ${faults}`);
  const summary = await runBatch(
    { start, runs, jobs, minutes, faults },
    {
      failed: ({ seed, message }) => fail(describeFailure({ seed, faults }, message)),
      progress: (soFar) => console.log(`  ${describeSummary(soFar)}`),
    },
  );
  console.log(`seeds ${start} to ${start + summary.runs - 1}, faults: ${faults}`);
  if (summary.runs < runs) console.log(`ended after ${minutes} minutes, of ${runs} runs wanted`);
  console.log(describeSummary(summary));
  const failed = summary.failures.map(({ seed }) => seed);
  for (const seed of failed) console.log(commandFor({ seed, faults }));
  if (failed.length > 0) console.log(describeRegressionSeeds(faults, failed));
}

function fail(report: string): void {
  console.log(report);
  process.exitCode = 1;
}
