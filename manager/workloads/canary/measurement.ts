import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import {
  type CanaryComparison,
  type CanaryStatus,
  CanaryComparison_Verdict as Verdict,
} from '../../../proto/gen/swarm/canary.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { SampleReport, TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { splitsRequests } from '../../model/services/canary.ts';
import { StepAnalysis, type StepProgress } from './analysis/step-analysis.ts';

/** The part of the interval that each entry node must have reported. */
const MIN_COVERAGE = 0.8;
export const SILENCE_MS = 3 * SAMPLE_PERIOD_MS;

interface Reporter {
  readonly coveredMs: number;
  readonly reportedAt: number;
}

/** One uninterrupted observation of a step. Times are monotonic. */
export class Measurement {
  readonly startedAt: number;
  readonly #intervalMs: number;
  readonly #hasSplit: boolean;
  readonly #analysis: StepAnalysis;
  readonly #reporters = new Map<string, Reporter>();
  #failure: { readonly at: number; readonly result: CanaryComparison } | undefined;

  constructor(service: Service, { id, share, policy, results }: CanaryStatus, now: number) {
    this.startedAt = now;
    this.#intervalMs = policy?.intervalMs ?? 0;
    this.#hasSplit = splitsRequests(service);
    this.#analysis = new StepAnalysis({
      canaryId: id,
      share,
      intervalMs: this.#intervalMs,
      hasRoutes: this.#hasSplit,
      isSticky: routesOf(service.spec).some(({ stickyCookie }) => stickyCookie !== ''),
      previous: results.findLast((result) => result.share < share),
    });
  }

  add(nodeId: string, report: SampleReport, sample: TrafficSample | undefined, now: number): void {
    const elapsedMs = now - this.startedAt;
    const before = this.#reporters.get(nodeId)?.coveredMs ?? 0;
    const coveredMs = Math.min(elapsedMs, before + (report.coversTraffic ? report.durationMs : 0));
    this.#reporters.set(nodeId, { coveredMs, reportedAt: now });
    if (sample && this.#hasSplit) this.#analysis.add(nodeId, sample, elapsedMs);
  }

  /** A failed verdict is final. */
  compare(progress: Omit<StepProgress, 'elapsedMs'>, now: number): CanaryComparison {
    if (this.#failure) return this.#failure.result;
    const result = this.#analysis.compare({ ...progress, elapsedMs: now - this.startedAt });
    if (result.verdict === Verdict.FAILED) this.#failure = { at: now, result };
    return result;
  }

  get failedAt(): number | undefined {
    return this.#failure?.at;
  }

  /** Negative while the interval lasts. */
  overtimeMs(now: number): number {
    return now - this.startedAt - this.#intervalMs;
  }

  covers(nodeId: string): boolean {
    return (this.#reporters.get(nodeId)?.coveredMs ?? 0) >= MIN_COVERAGE * this.#intervalMs;
  }

  hasReportedSince(nodeId: string, time: number): boolean {
    return (this.#reporters.get(nodeId)?.reportedAt ?? -Infinity) >= time;
  }
}
