import {
  addHistogram,
  coarsened,
  FINE_BOUNDS_MS,
} from '../../../common/workloads/samples/latency.ts';
import type { RequestCounts, TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import { RETRIES, type SampleKey } from '../config/index.ts';

/** Slower requests mostly lie outside the period in which they end. */
const FAST_BUCKETS = FINE_BOUNDS_MS.indexOf(1024) + 1;

type Key = Omit<SampleKey, 'bucket'>;

/** The traffic of one version of a service. */
class Figures {
  requests = 0;
  errors = 0;
  retries = 0;
  notFound = 0;
  badRequests = 0;
  /** In the buckets of `FINE_BOUNDS_MS`. */
  readonly latency: number[] = [];
  /** The sum of the latencies. */
  busyMs = 0;
  open = 0;
  waiting = 0;
  held = 0;
  readonly key: Key;

  constructor(key: Key) {
    this.key = key;
  }

  addLatency(bucket: number, count: number, sumMs: number): void {
    while (this.latency.length < bucket) this.latency.push(0);
    this.latency[bucket] = (this.latency[bucket] ?? 0) + count;
    this.busyMs += sumMs;
  }
}

/** Adds up the traffic of all workers over one period. */
export class Tally {
  readonly #services = new Map<string, Map<string, Figures>>();

  of(key: Key): Figures {
    const versions = this.#services.get(key.serviceId) ?? new Map<string, Figures>();
    const name = `${key.canaryId}/${key.version}`;
    const figures = versions.get(name) ?? new Figures(key);
    this.#services.set(key.serviceId, versions.set(name, figures));
    return figures;
  }

  ofService(serviceId: string): Figures {
    return this.of({ serviceId, canaryId: '', version: 'stable' });
  }

  /** Ends the period. `canaries` has each sampled service, with the ID of its running canary or ''. */
  take(canaries: ReadonlyMap<string, string>, durationMs: number): TrafficSample[] {
    const samples = [...this.#services].flatMap(([serviceId, versions]) => {
      const canaryId = canaries.get(serviceId);
      if (canaryId === undefined) return [];
      return [{ serviceId, ...sampleOf([...versions.values()], canaryId, durationMs) }];
    });
    this.#services.clear();
    return samples;
  }
}

function sampleOf(
  all: readonly Figures[],
  runningId: string,
  durationMs: number,
): Omit<TrafficSample, 'serviceId'> {
  const canaries = all.filter(({ key }) => key.version === 'canary');
  const canaryId = runningId || (canaries.find(({ requests }) => requests > 0)?.key.canaryId ?? '');
  const stable = all.filter(({ key }) => key.version === 'stable');
  const canary = canaries.filter(({ key }) => key.canaryId === canaryId);
  return {
    stable: countsOf(stable, canaryId),
    canary: canaryId ? countsOf(canary, canaryId) : undefined,
    canaryId,
    uncompared: sum(all, 'requests') - sum([...stable, ...canary], 'requests'),
    concurrency: concurrencyOf(all, durationMs),
    open: Math.max(sum(all, 'open'), sum(all, 'held')),
    held: sum(all, 'held'),
  };
}

function countsOf(parts: readonly Figures[], canaryId: string): RequestCounts {
  const [requests, failed] = [sum(parts, 'requests'), sum(parts, 'errors')];
  // Retries that the failed requests cannot account for have hidden a connection error.
  const rescued = Math.max(0, sum(parts, 'retries') - RETRIES * failed);
  const latency: number[] = [];
  for (const part of parts) addHistogram(latency, part.latency);
  const split = parts.filter(({ key }) => canaryId && key.canaryId === canaryId);
  return {
    requests,
    errors: Math.min(requests, failed + rescued),
    notFound: sum(parts, 'notFound'),
    badRequests: sum(parts, 'badRequests'),
    latency: coarsened(latency),
    fineLatency: { counts: latency },
    waiting: sum(split, 'waiting'),
  };
}

/**
 * For fast requests, Little's law gives the exact mean, where the number in flight now is noisy.
 * It misses slow and stuck requests and streams, for which that number is steady.
 */
function concurrencyOf(all: readonly Figures[], durationMs: number): number {
  const [open, waiting] = [sum(all, 'open'), sum(all, 'waiting')];
  const mean = sum(all, 'busyMs') / Math.max(1, durationMs);
  const areSlow = all.some(({ latency }) => latency.length > FAST_BUCKETS);
  const areStuck = waiting > mean + 3 * Math.sqrt(mean);
  return areSlow || areStuck ? open : open - waiting + mean;
}

function sum(
  parts: readonly Figures[],
  name: Exclude<keyof Figures, 'key' | 'latency' | 'addLatency'>,
): number {
  return parts.reduce((total, part) => total + part[name], 0);
}
