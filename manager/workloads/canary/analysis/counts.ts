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
  badRequests: number;
  readonly latency: number[];
  /** The same requests in the buckets of `FINE_BOUNDS_MS`. */
  readonly fine: number[];
  /** A part of `fine` is estimated, because an entry node runs an earlier release. */
  isCoarse: boolean;
}

/** The part of the old version's hits that a new one may turn into 404s: pages ask it for old assets. */
const TOLERATED_NOT_FOUND = 0.9;
/** Likewise into 400s. It is lower, since static files and redirects often bypass a broken application. */
const TOLERATED_BAD_REQUESTS = 0.5;

export function noCounts(): Counts {
  return {
    requests: 0,
    errors: 0,
    notFound: 0,
    badRequests: 0,
    latency: [],
    fine: [],
    isCoarse: false,
  };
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
  const notFound = Math.min(requests, counts.notFound ?? 0);
  sum.notFound += notFound;
  sum.badRequests += Math.min(requests - notFound, counts.badRequests ?? 0);
  addHistogram(sum.latency, counts.latency);
  addHistogram(sum.fine, counts.fineLatency?.counts ?? refined(counts.latency, end));
  sum.isCoarse ||= !counts.fineLatency && counts.latency.length > 0;
}

export function errorRate({ requests, errors }: Pick<Counts, 'requests' | 'errors'>): number {
  return requests === 0 ? 0 : errors / requests;
}

/** A miss is a 400 or a 404: the client's fault, unless the other version serves the same requests. */
export function missesOf({ notFound, badRequests }: Counts): number {
  return notFound + badRequests;
}

/** The fraction of the new version's requests with that status, minus the old version's. */
export function excessOf(
  { stable, canary }: Versions<Counts>,
  status: 'notFound' | 'badRequests',
): number {
  return fractionOf(canary, canary[status]) - fractionOf(stable, stable[status]);
}

/** Whether the new version misses too much of what the old one serves. Both miss a scanner's requests. */
export function missesMost(versions: Versions<Counts>): boolean {
  const { stable, canary } = versions;
  const hits = 1 - fractionOf(stable, missesOf(stable) + stable.errors);
  const isMostly400 = excessOf(versions, 'badRequests') > TOLERATED_BAD_REQUESTS * hits;
  const tolerated = isMostly400 ? TOLERATED_BAD_REQUESTS : TOLERATED_NOT_FOUND;
  return 1 - fractionOf(canary, missesOf(canary)) < (1 - tolerated) * hits;
}

function fractionOf({ requests }: Counts, count: number): number {
  return Math.min(1, count / Math.max(1, requests));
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
