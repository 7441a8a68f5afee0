import { addHistogram } from '../../../common/samples/latency.ts';
import type { RequestCounts } from '../../../proto/gen/swarm/samples.ts';

export interface Versions<T> {
  readonly stable: T;
  readonly canary: T;
}

export interface Counts {
  requests: number;
  errors: number;
  readonly latency: number[];
}

export function noCounts(): Counts {
  return { requests: 0, errors: 0, latency: [] };
}

export function addCounts(sum: Counts, counts: RequestCounts | undefined): void {
  if (!counts) return;
  // A proxy may count a request and its error in different samples.
  sum.requests += Math.max(counts.requests, counts.errors);
  sum.errors += counts.errors;
  addHistogram(sum.latency, counts.latency);
}

export function errorRate({ requests, errors }: Pick<Counts, 'requests' | 'errors'>): number {
  return requests === 0 ? 0 : errors / requests;
}

export function countFrom({ latency }: Counts, firstBucket: number): number {
  return latency.slice(firstBucket).reduce((sum, count) => sum + count, 0);
}
