import { plural } from '../../../../common/base/text.ts';
import { FINE_BOUNDS_MS } from '../../../../common/workloads/samples/latency.ts';
import { type Counts, countFrom, errorRate, latencyMs, type Versions } from './counts.ts';

function percent(fraction: number): string {
  return `${Number((100 * fraction).toFixed(1))}%`;
}

export function failedRequests(counts: Pick<Counts, 'requests' | 'errors'>): string {
  return `${counts.errors} of ${plural(counts.requests, 'request')} (${percent(errorRate(counts))})`;
}

export function describeErrors({ stable, canary }: Versions<Counts>): string {
  return `the new version failed ${failedRequests(canary)}, the old one ${failedRequests(stable)}`;
}

export function describeNotFound({ stable, canary }: Versions<Counts>): string {
  const share = ({ requests, notFound }: Counts) => failedRequests({ requests, errors: notFound });
  return `the new version answered 404 to ${share(canary)}, the old one to ${share(stable)}`;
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
