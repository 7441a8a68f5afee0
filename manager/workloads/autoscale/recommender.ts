import { formatDemand } from '../../../common/workloads/policies/figures.ts';
import { demandToApi } from '../../../common/workloads/policies/figures-to-api.ts';
import { formatPeriod } from '../../../common/workloads/policies/options.ts';
import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import type { AutoscalePolicy, Demand } from '../../../proto/gen/swarm/autoscale.ts';
import { awakeMin } from '../../model/services/autoscale.ts';
import { Metric, type MetricName, type Reading, roundUp, TOLERANCE } from './metric.ts';
import type { Observation } from './service-load.ts';

/** A drop in load takes this long to pass through the averages. Waiting makes one step of it. */
const SETTLE_MS = 3 * SAMPLE_PERIOD_MS;
/** Requests queue if they take this many times as long as below the target. */
const QUEUEING_FACTOR = 3;
/** The weight of a reading in the usual latency. */
const LATENCY_WEIGHT = 0.1;

export interface Recommendation {
  /** At least `min`, and possibly beyond `max`. */
  readonly replicas: number;
  readonly reason: string;
  readonly demands: readonly Demand[];
}

export interface Situation {
  /** Monotonic. */
  readonly now: number;
  readonly replicas: number;
  readonly mayScaleDown: boolean;
}

/**
 * Turns the observations of an awake service, one per sample period, into replica counts. A new one
 * knows no past, so it lets a whole `down-delay` or `idle` pass before it lowers the count.
 */
export class Recommender {
  readonly #policy: AutoscalePolicy;
  readonly #metrics: readonly Metric[];
  /** The counts needed within `down-delay`, without those that a later one reaches. */
  readonly #peaks: { readonly at: number; readonly replicas: number }[] = [];
  #replicas = 0;
  #activeAt: number | undefined;
  #surplusSince: number | undefined;
  #usualLatency: number | undefined;

  constructor(policy: AutoscalePolicy) {
    const { cpuPercent: cpu, rps, concurrency } = policy;
    this.#policy = policy;
    this.#metrics = Object.entries({ cpu, rps, concurrency })
      .filter(([, target]) => target > 0)
      .map(([name, target]) => new Metric(name as MetricName, target));
  }

  get demands(): Demand[] {
    return this.#metrics.map(({ demand }) => demand);
  }

  /** Undefined if the count is right. */
  next(observation: Observation, situation: Situation): Recommendation | undefined {
    const { now, replicas, mayScaleDown } = situation;
    this.#follow(situation);
    for (const metric of this.#metrics) metric.add(this.#read(metric.name, observation));
    const isSettled = mayScaleDown && observation.ready > 0;
    if (!isSettled || !observation.isIdle) this.#activeAt = now;
    this.#activeAt ??= now;
    this.#need(isSettled ? this.#neededOf(observation, replicas) : replicas, now);
    const down = this.#scaleDown(situation);
    return this.#sleep(now - this.#activeAt) ?? this.#scaleUp(replicas) ?? down;
  }

  #follow({ now, replicas }: Situation): void {
    if (replicas === this.#replicas) return;
    if (replicas > this.#replicas) this.#need(replicas, now);
    for (const metric of this.#metrics) metric.scaled();
    this.#replicas = replicas;
  }

  #read(name: MetricName, observation: Observation): Reading {
    const { ready, cpu, hasHeldRequests } = observation;
    if (name === 'cpu')
      return { ready, total: cpu.total, steady: cpu.steady, isSaturated: cpu.isSaturated };
    const total = observation[name];
    // These requests wait for the first task, not for more of them.
    if (ready === 0 || hasHeldRequests) return { ready, total, steady: 0, isSaturated: false };
    const isSaturated = name === 'rps' && this.#isQueueing(observation);
    return { ready, total, steady: total, isSaturated };
  }

  /** Little's law gives the latency, including that of the requests that have not completed. */
  #isQueueing({ ready, rps, concurrency }: Observation): boolean {
    if (rps === 0) return false;
    const latency = concurrency / rps;
    const usual = this.#usualLatency ?? latency;
    if (rps <= ready * this.#policy.rps)
      this.#usualLatency = usual + LATENCY_WEIGHT * (latency - usual);
    return concurrency > ready && latency > QUEUEING_FACTOR * usual;
  }

  /** How many of `replicas` are needed now. What is not known counts as needed. */
  #neededOf({ cpu, coversTraffic, starting }: Observation, replicas: number): number {
    if (this.#metrics.some(({ name }) => !(name === 'cpu' ? cpu.isComplete : coversTraffic)))
      return replicas;
    const load = Math.max(1, ...this.#metrics.map((metric) => metric.load)) + starting;
    if (load >= replicas * (1 - TOLERANCE)) return replicas;
    return Math.max(awakeMin(this.#policy), roundUp(load));
  }

  #need(replicas: number, at: number): void {
    const peaks = this.#peaks;
    while ((peaks.at(-1)?.replicas ?? Infinity) <= replicas) peaks.pop();
    peaks.push({ at, replicas });
    while (at - (peaks[0]?.at ?? at) > this.#policy.downDelayMs) peaks.shift();
  }

  #sleep(idleForMs: number): Recommendation | undefined {
    const { min, idleMs } = this.#policy;
    if (min > 0 || idleForMs < idleMs) return undefined;
    const reason = `no request or connection for ${formatPeriod(idleMs)}`;
    return { replicas: 0, reason, demands: this.demands };
  }

  #scaleUp(replicas: number): Recommendation | undefined {
    const [largest] = this.#metrics
      .flatMap((metric) => metric.scaleUp(replicas) ?? [])
      .sort((a, b) => b.demand.replicas - a.demand.replicas);
    if (!largest) return undefined;
    const { demand, isSaturated } = largest;
    return {
      replicas: demand.replicas,
      reason: `${describe(demand)}${isSaturated ? ', since the tasks are saturated' : ''}`,
      demands: this.demands.map((other) => (other.metric === demand.metric ? demand : other)),
    };
  }

  #scaleDown({ now, replicas }: Situation): Recommendation | undefined {
    const peak = this.#peaks[0]?.replicas ?? replicas;
    this.#surplusSince = peak < replicas ? (this.#surplusSince ?? now) : undefined;
    if (now - (this.#surplusSince ?? now) < SETTLE_MS) return undefined;
    this.#surplusSince = undefined;
    const { demands } = this;
    const period = formatPeriod(this.#policy.downDelayMs);
    const reason = [`at most ${peak} needed for ${period}`, ...demands.map(describe)].join('; ');
    return { replicas: peak, reason, demands };
  }
}

function describe(demand: Demand): string {
  return formatDemand(demandToApi(demand));
}
