import type { Random } from '../../../../../../common/base/random.ts';
import {
  FINE_BOUNDS_MS,
  LATENCY_BOUNDS_MS,
} from '../../../../../../common/workloads/samples/latency.ts';
import { SAMPLE_PERIOD_MS } from '../../../../../../common/workloads/samples/period.ts';
import {
  type Counts,
  noCounts,
} from '../../../../../../manager/workloads/canary/analysis/counts.ts';
import {
  StepAnalysis,
  type StepInit,
} from '../../../../../../manager/workloads/canary/analysis/step-analysis.ts';
import {
  type CanaryComparison,
  CanaryComparison_Verdict as Verdict,
} from '../../../../../../proto/gen/swarm/canary.ts';

export interface Request {
  readonly atMs: number;
  readonly node: number;
  readonly isCanary: boolean;
}

export interface Response {
  readonly ms: number;
  readonly isError?: boolean;
  readonly isNotFound?: boolean;
  readonly isBadRequest?: boolean;
}

export interface Traffic {
  readonly rps: number;
  readonly nodes: number;
  /** The first so many nodes run a release without fine latencies and 404s. */
  readonly oldNodes?: number;
  /** Undefined for a request that hangs. */
  readonly respond: (request: Request) => Response | undefined;
}

export const STEP: StepInit = {
  canaryId: 'c1',
  share: 10,
  intervalMs: 60_000,
  hasRoutes: true,
  isSticky: false,
};
const HEALTHY = { stable: { tasks: 3, restarts: 0 }, canary: { tasks: 1, restarts: 0 } };

/** Poisson arrivals, staggered reports, and a look at the verdict in every sample period. */
export function runStep(
  random: Random,
  traffic: Traffic,
  init: Partial<StepInit> = {},
): CanaryComparison {
  const step = { ...STEP, ...init };
  const analysis = new StepAnalysis(step);
  for (let elapsedMs = SAMPLE_PERIOD_MS; ; elapsedMs += SAMPLE_PERIOD_MS) {
    for (let node = 0; node < traffic.nodes; node++) {
      const endMs = elapsedMs - SAMPLE_PERIOD_MS * (1 - (node + 0.5) / traffic.nodes);
      const counts = drawCounts(random, traffic, { node, endMs, share: step.share });
      const sample = {
        serviceId: 's',
        canaryId: STEP.canaryId,
        concurrency: 0,
        open: 0,
        held: 0,
        ...counts,
      };
      analysis.add(`n${node}`, sample, endMs);
    }
    const comparison = analysis.compare({
      ...HEALTHY,
      elapsedMs,
      isComplete: elapsedMs >= step.intervalMs,
    });
    if (comparison.verdict !== Verdict.PENDING) return comparison;
  }
}

function drawCounts(
  random: Random,
  traffic: Traffic,
  { node, endMs, share }: { node: number; endMs: number; share: number },
) {
  const counts = { stable: noCounts(), canary: noCounts() };
  const gapMs = () => exponential(random, (1000 * traffic.nodes) / traffic.rps);
  for (let atMs = Math.max(0, endMs - SAMPLE_PERIOD_MS) + gapMs(); atMs < endMs; atMs += gapMs()) {
    const isCanary = random.float() * 100 < share;
    const response = traffic.respond({ atMs, node, isCanary });
    if (response) countResponse(isCanary ? counts.canary : counts.stable, response);
  }
  const isOld = node < (traffic.oldNodes ?? 0);
  const reported = ({ requests, errors, latency, notFound, badRequests, fine }: Counts) => ({
    requests,
    errors,
    latency,
    ...(!isOld && { notFound, badRequests, fineLatency: { counts: fine } }),
  });
  return { stable: reported(counts.stable), canary: reported(counts.canary) };
}

function countIn(histogram: number[], bounds: readonly number[], ms: number): void {
  let bucket = 0;
  while (ms >= (bounds[bucket] ?? Infinity)) bucket++;
  while (histogram.length <= bucket) histogram.push(0);
  histogram[bucket]!++;
}

export function countResponse(
  counts: Counts,
  { ms, isError, isNotFound, isBadRequest }: Response,
): void {
  countIn(counts.latency, LATENCY_BOUNDS_MS, ms);
  countIn(counts.fine, FINE_BOUNDS_MS, ms);
  if (isNotFound) counts.notFound++;
  if (isBadRequest) counts.badRequests++;
  counts.requests++;
  if (isError) counts.errors++;
}

export function exponential(random: Random, mean: number): number {
  return -mean * Math.log(1 - random.float());
}
