import { LATENCY_BOUNDS_MS, quantileMs } from '../../../common/samples/latency.ts';
import { plural } from '../../../common/text.ts';
import { type Counts, countFrom, errorRate, type Versions } from './counts.ts';

function percent(fraction: number): string {
  return `${Number((100 * fraction).toFixed(1))}%`;
}

export function failedRequests(counts: Pick<Counts, 'requests' | 'errors'>): string {
  return `${counts.errors} of ${plural(counts.requests, 'request')} (${percent(errorRate(counts))})`;
}

export function describeErrors({ stable, canary }: Versions<Counts>): string {
  return `the new version failed ${failedRequests(canary)}, the old one ${failedRequests(stable)}`;
}

export function describeLatency({ stable, canary }: Versions<Counts>, slowBucket: number): string {
  const slow = (counts: Counts) => percent(countFrom(counts, slowBucket) / countFrom(counts, 0));
  const median = (counts: Counts) => `${Math.round(quantileMs(counts.latency, 0.5))} ms`;
  return (
    `the new version is slower: ${slow(canary)} of its requests took at least ` +
    `${LATENCY_BOUNDS_MS[slowBucket - 1]} ms, against ${slow(stable)} ` +
    `(median latency ${median(canary)} against ${median(stable)})`
  );
}
