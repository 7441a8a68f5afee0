import {
  addHistogram,
  FINE_BOUNDS_MS,
  quantileMs,
  refined,
} from '../../../../common/workloads/samples/latency.ts';
import type { RequestCounts } from '../../../../proto/gen/swarm/samples.ts';

export interface Versions<T> {
  readonly stable: T;
  readonly canary: T;
}

export interface Counts {
  requests: number;
  errors: number;
  notFound: number;
  readonly latency: number[];
  /** The same requests in the buckets of `FINE_BOUNDS_MS`. */
  readonly fine: number[];
  /** A part of `fine` is estimated, because an entry node runs an earlier release. */
  isCoarse: boolean;
}

/** The part of the old version's hits that a new one may turn into 404s: pages ask it for old assets. */
const TOLERATED_NOT_FOUND = 0.9;

export function noCounts(): Counts {
  return { requests: 0, errors: 0, notFound: 0, latency: [], fine: [], isCoarse: false };
}

/** An estimate of `fine` favours the new version. */
export function addCounts(
  sum: Counts,
  counts: RequestCounts | undefined,
  version: keyof Versions<Counts> = 'canary',
): void {
  if (!counts) return;
  // A proxy may count a request and its error in different samples.
  const requests = Math.max(counts.requests, counts.errors);
  const end = version === 'stable' ? 'slowest' : 'fastest';
  sum.requests += requests;
  sum.errors += counts.errors;
  sum.notFound += Math.min(requests, counts.notFound ?? 0);
  addHistogram(sum.latency, counts.latency);
  addHistogram(sum.fine, counts.fineLatency?.counts ?? refined(counts.latency, end));
  sum.isCoarse ||= !counts.fineLatency && counts.latency.length > 0;
}

export function errorRate({ requests, errors }: Pick<Counts, 'requests' | 'errors'>): number {
  return requests === 0 ? 0 : errors / requests;
}

/** Whether the new version answers 404 to nearly all that the old one finds. A scanner gets 404 from both. */
export function findsNothing({
  stable,
  canary,
}: Versions<Pick<Counts, 'requests' | 'notFound'>>): boolean {
  const found = ({ requests, notFound }: typeof stable) => 1 - notFound / Math.max(1, requests);
  return found(canary) < (1 - TOLERATED_NOT_FOUND) * found(stable);
}

export function latencyMs({ latency, fine, isCoarse }: Counts, quantile: number): number {
  return isCoarse ? quantileMs(latency, quantile) : quantileMs(fine, quantile, FINE_BOUNDS_MS);
}

/** `firstBucket` is one of `FINE_BOUNDS_MS`. */
export function countFrom({ fine }: Counts, firstBucket: number): number {
  let sum = 0;
  for (let bucket = firstBucket; bucket < fine.length; bucket++) sum += fine[bucket] ?? 0;
  return sum;
}
