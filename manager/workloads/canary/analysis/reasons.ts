import { plural } from '../../../../common/base/text.ts';
import { FINE_BOUNDS_MS } from '../../../../common/workloads/samples/latency.ts';
import { type Counts, countFrom, errorRate, excessOf, latencyMs, type Versions } from './counts.ts';

const MISSES = [
  { status: 400, count: 'badRequests' },
  { status: 404, count: 'notFound' },
] as const;

function percent(fraction: number): string {
  return `${Number((100 * fraction).toFixed(1))}%`;
}

export function failedRequests(counts: Pick<Counts, 'requests' | 'errors'>): string {
  return `${counts.errors} of ${plural(counts.requests, 'request')} (${percent(errorRate(counts))})`;
}

export function describeErrors({ stable, canary }: Versions<Counts>): string {
  return `the new version failed ${failedRequests(canary)}, the old one ${failedRequests(stable)}`;
}

/** Names only the statuses that have become commoner. */
export function describeMisses(versions: Versions<Counts>): string {
  const risen = MISSES.filter(({ count }) => excessOf(versions, count) > 0);
  const share = (counts: Counts) =>
    failedRequests({ ...counts, errors: risen.reduce((sum, { count }) => sum + counts[count], 0) });
  const statuses = risen.map(({ status }) => status).join(' or ');
  return `the new version answered ${statuses} to ${share(versions.canary)}, the old one to ${share(versions.stable)}`;
}

export function describeLatency({ stable, canary }: Versions<Counts>, slowBucket: number): string {
  const slow = (counts: Counts) => percent(countFrom(counts, slowBucket) / countFrom(counts, 0));
  const median = (counts: Counts) => `${Math.round(latencyMs(counts, 0.5))} ms`;
  return (
    `the new version is slower: ${slow(canary)} of its requests took at least ` +
    `${FINE_BOUNDS_MS[slowBucket - 1]} ms, against ${slow(stable)} ` +
    `(median latency ${median(canary)} against ${median(stable)})`
  );
}
