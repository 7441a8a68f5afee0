import { quantileMs } from '../../../../common/workloads/samples/latency.ts';
import { SAMPLE_PERIOD_MS } from '../../../../common/workloads/samples/period.ts';
import type { RequestCounts } from '../../../../proto/gen/swarm/samples.ts';
import type { Counts, Versions } from './counts.ts';

const GAUGE_TTL_MS = 3 * SAMPLE_PERIOD_MS;
const TIMEOUT_MS = 10_000;
/** At 100 % a shared outage looks the same. */
const TIMEOUT_WITHOUT_CONTROL_MS = 45_000;
/** As a multiple of the old version's 95th percentile, for services that are slow by design. */
const TIMEOUT_LATENCIES = 4;

/** Earlier samples may count requests from before the entry node had the step's share. */
const SPLIT_APPLIED_MS = 1.5 * SAMPLE_PERIOD_MS;
const MIN_STABLE_REQUESTS = 50;
/** Small, because every response starts another test. */
const SILENCE_ALPHA = 1e-9;

const MIN_WAITING = 4;
const TOLERATED_WAITING_RATIO = 3;
const TOLERATED_WAITING_FRACTION = 0.05;

/** Notices requests that hang or never reach the new version: neither kind is in any count. */
export class Unanswered {
  readonly #share: number;
  readonly #isSticky: boolean;
  readonly #totals: Versions<Readonly<Counts>>;
  /** By entry node. */
  readonly #gauges = new Map<string, Versions<number> & { readonly atMs: number }>();
  #waiting = { stable: 0, canary: 0 };
  /** Since the new version's last response. */
  #silence = { sinceMs: 0, stableRequests: 0 };
  #backlogSinceMs: number | undefined;

  /** The caller keeps `totals` up to date. */
  constructor(
    init: { readonly share: number; readonly isSticky: boolean },
    totals: Versions<Counts>,
  ) {
    this.#share = init.share;
    this.#isSticky = init.isSticky;
    this.#totals = totals;
  }

  add(nodeId: string, { stable, canary }: Versions<RequestCounts | undefined>, atMs: number): void {
    this.#gauges.set(nodeId, { stable: stable?.waiting ?? 0, canary: canary?.waiting ?? 0, atMs });
    if (canary?.requests) this.#silence = { sinceMs: atMs, stableRequests: 0 };
    else if (atMs >= SPLIT_APPLIED_MS) this.#silence.stableRequests += stable?.requests ?? 0;
  }

  advanceTo(elapsedMs: number): void {
    this.#waiting = { stable: 0, canary: 0 };
    for (const [nodeId, { stable, canary, atMs }] of this.#gauges) {
      if (elapsedMs - atMs > GAUGE_TTL_MS) this.#gauges.delete(nodeId);
      else
        this.#waiting = {
          stable: this.#waiting.stable + stable,
          canary: this.#waiting.canary + canary,
        };
    }
    this.#backlogSinceMs = this.#hasBacklog(elapsedMs)
      ? (this.#backlogSinceMs ?? elapsedMs)
      : undefined;
  }

  /** The number of requests whose outcome the step must wait for before it may pass. */
  get awaited(): number {
    const isSuspect = this.#backlogSinceMs !== undefined || this.#totals.canary.requests === 0;
    return isSuspect ? this.#waiting.canary : 0;
  }

  failure(elapsedMs: number, isComplete: boolean): string | undefined {
    const latencyMs = TIMEOUT_LATENCIES * quantileMs(this.#totals.stable.latency, 0.95);
    const timeoutMs = Math.max(
      latencyMs,
      this.#share < 100 ? TIMEOUT_MS : TIMEOUT_WITHOUT_CONTROL_MS,
    );
    if (elapsedMs - (this.#backlogSinceMs ?? elapsedMs) >= timeoutMs) {
      return `the new version left ${this.#waiting.canary} requests unanswered, the old one ${this.#waiting.stable}`;
    }
    const silentMs = elapsedMs - this.#silence.sinceMs;
    const neverAnswered = isComplete && this.#totals.canary.requests === 0;
    if (!this.#missesItsShare() || silentMs < (neverAnswered ? latencyMs : timeoutMs))
      return undefined;
    return (
      `the new version answered no request for ${Math.round(silentMs / 1000)}s ` +
      `at a share of ${this.#share}%, while the old one answered ${this.#silence.stableRequests}`
    );
  }

  /** An exact binomial test. */
  #missesItsShare(): boolean {
    const { stableRequests } = this.#silence;
    if (this.#isSticky || stableRequests < MIN_STABLE_REQUESTS) return false;
    return (1 - this.#share / 100) ** stableRequests <= SILENCE_ALPHA;
  }

  #hasBacklog(elapsedMs: number): boolean {
    if (this.#waiting.canary < MIN_WAITING) return false;
    const fraction = (version: 'stable' | 'canary') =>
      this.#waiting[version] / Math.max(1, this.#waiting[version] + this.#totals[version].requests);
    // Once every client of a fixed pool waits, the backlog stops growing, however small it is.
    const isSilent = elapsedMs - this.#silence.sinceMs > GAUGE_TTL_MS;
    if (this.#share === 100 && !isSilent) return false;
    const tolerated = TOLERATED_WAITING_RATIO * fraction('stable');
    return fraction('canary') > tolerated + (isSilent ? 0 : TOLERATED_WAITING_FRACTION);
  }
}
