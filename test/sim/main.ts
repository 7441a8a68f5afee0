import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { runBatch } from './batch/batch.ts';
import type { Suite } from './batch/messages.ts';
import { commandFor, describeFailure, describeOutcome, describeSummary } from './batch/report.ts';
import { RunnerProcess } from './batch/runner-process.ts';

const USAGE = `usage: npm run check -- sim --seed S [--quiet]     one run, a line per event
       npm run check -- sim --runs N [--start S]    many runs, a summary
                      [--jobs J]              processes; by default one per CPU
                      [--minutes M]           starts no run after this time
  --faults drawn|all   each run draws which kinds of faults it has, or has all of them
  --faults data        the model test of volumes
  --faults load        canaries and autoscaling under modelled load`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    runs: { type: 'string' },
    start: { type: 'string', default: '1' },
    jobs: { type: 'string', default: `${availableParallelism()}` },
    minutes: { type: 'string', default: 'Infinity' },
    faults: { type: 'string', default: 'drawn' },
    quiet: { type: 'boolean', default: false },
  },
});

const counts = [values.seed, values.runs, values.start, values.jobs];
const areIntegers = counts.every((text) => text === undefined || /^\d{1,15}$/.test(text));
const areInRange = Number(values.jobs) > 0 && Number(values.minutes) >= 0;
const isTask = values.seed !== undefined || values.runs !== undefined;
if (
  !areIntegers ||
  !areInRange ||
  !isTask ||
  !['drawn', 'all', 'data', 'load'].includes(values.faults)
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
  if (failure) fail(describeFailure(order, failure.stack ?? failure.message));
}

async function runMany(faults: Suite): Promise<void> {
  const [start, runs, jobs, minutes] = [values.start, values.runs, values.jobs, values.minutes].map(
    Number,
  ) as [number, number, number, number];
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
  for (const { seed } of summary.failures) console.log(commandFor({ seed, faults }));
}

function fail(report: string): void {
  console.log(report);
  process.exitCode = 1;
}
