import type { Summary } from './batch.ts';
import type { Order, Outcome, Suite } from './messages.ts';

/** The command that repeats a run. */
export function commandFor({ seed, faults }: Order): string {
  return `npm run check -- sim --seed ${seed} --faults ${faults}`;
}

export function describeFailure(order: Order, message: string): string {
  return `FAILED: ${commandFor(order)}\n  ${message}`;
}

export function describeRegressionSeeds(faults: Suite, seeds: readonly number[]): string {
  return `After the fix, add ${seeds.join(', ')} to "${faults}" in test/sim/regression-seeds.ts.`;
}

export function describeOutcome(outcome: Outcome): string {
  const { seed, hash, virtualMs, failure } = outcome;
  const verdict = failure ? 'FAILED' : 'ok';
  return `seed ${seed}  ${hash}  ${(virtualMs / 1_000).toFixed(1)} s  ${describeCounts(outcome)}  ${verdict}`;
}

export function describeSummary(summary: Summary): string {
  const { runs, failures, seconds, cpuMs, rss, virtualMs } = summary;
  const cpuPerRun = (cpuMs / 1_000 / Math.max(1, runs)).toFixed(2);
  const speed = `${runs} runs in ${seconds.toFixed(0)} s (${cpuPerRun} s of CPU each)`;
  const done = `${(virtualMs / 3_600_000).toFixed(1)} h of virtual time, ${describeCounts(summary)}`;
  return `${speed}, ${failures.length} failed; ${done}; ${Math.round(rss / 2 ** 20)} MiB`;
}

function describeCounts({ events, entries, elections, operations }: Outcome | Summary): string {
  return `${events} events, ${entries} entries, ${elections} elections, ${operations} operations`;
}
