// A fluid model of a service under load, in a closed loop with the autoscaler's pure decision.
import type { Random } from '../../../../../common/base/random.ts';
import { parseAutoscale } from '../../../../../common/workloads/policies/autoscale.ts';
import { SAMPLE_PERIOD_MS } from '../../../../../common/workloads/samples/period.ts';
import { cpuLoad } from '../../../../../manager/workloads/autoscale/cpu.ts';
import { Recommender } from '../../../../../manager/workloads/autoscale/recommender.ts';
import type { Observation } from '../../../../../manager/workloads/autoscale/service-load.ts';
import type { AutoscalePolicy } from '../../../../../proto/gen/swarm/autoscale.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';

const PERIOD_S = SAMPLE_PERIOD_MS / 1_000;
/** A request takes 10 ms of CPU and 100 ms in all: a replica at 50 rps has cpu=50 and concurrency=5. */
const CORES_PER_RPS = 0.01;
const LATENCY_S = 0.1;
/** Clients give up after this long in a queue. */
const TIMEOUT_S = 1;

export interface Plant {
  readonly replicas?: number;
  readonly seed?: number;
  /** The relative standard deviation of the arrival rate. */
  readonly noise?: number;
  /** Requests per second that a replica can complete. */
  readonly capacity?: number;
  readonly startS?: number;
  /** For this long after it is ready, a new task uses a whole core. */
  readonly burnS?: number;
  /** Only the first task gets requests, as with one long connection. */
  readonly isSticky?: boolean;
}

export class ClosedLoop {
  /** The count after each decision. */
  readonly decisions: number[] = [];
  readonly #plant: Plant;
  readonly #policy: AutoscalePolicy;
  readonly #recommender: Recommender;
  readonly #random: Random;
  /** When each replica is ready, in seconds. */
  readonly #tasks: number[];
  #now = 0;
  #backlog = 0;

  constructor(policy: string, plant: Plant = {}) {
    this.#plant = plant;
    this.#policy = parseAutoscale(policy)!;
    this.#recommender = new Recommender(this.#policy);
    this.#random = seededRandom(plant.seed ?? 1);
    this.#tasks = Array(plant.replicas ?? 1).fill(-1_000);
  }

  get replicas(): number {
    return this.#tasks.length;
  }

  get ready(): number {
    return this.#tasks.filter((at) => at <= this.#now).length;
  }

  run(seconds: number, rate: number, override: Partial<Observation> = {}): this {
    for (const end = this.#now + seconds; this.#now < end && this.replicas > 0; ) {
      this.#now += PERIOD_S;
      const situation = { now: this.#now * 1_000, replicas: this.replicas, mayScaleDown: true };
      const wanted = this.#recommender.next({ ...this.#observe(rate), ...override }, situation);
      const count = Math.min(this.#policy.max, wanted?.replicas ?? this.replicas);
      if (count !== this.replicas) this.decisions.push(count);
      this.#tasks.splice(count);
      while (this.replicas < count)
        this.#tasks.push(this.#now + (this.#plant.startS ?? 2) + 2 * this.#random.float());
    }
    return this;
  }

  #observe(rate: number): Observation {
    const { noise = 0, capacity = Infinity, burnS = 0, isSticky } = this.#plant;
    const { ready, replicas } = this;
    // A sample covers the period before it.
    const ages = this.#tasks.map((at) => this.#now - at).filter((age) => age >= PERIOD_S);
    const serving = isSticky ? 1 : ages.length;
    const arrivals = Math.max(0, rate * (1 + noise * this.#normal()));
    const rps = Math.min(arrivals + this.#backlog / PERIOD_S, serving * capacity);
    this.#backlog = Math.min(this.#backlog + (arrivals - rps) * PERIOD_S, arrivals * TIMEOUT_S);
    const sampled = ages.map((age, index) => {
      const cores = index < serving ? (rps / serving) * CORES_PER_RPS : 0;
      return { spec: undefined, ageMs: age * 1_000, cores: age < burnS ? 1 : cores };
    });
    return {
      ready,
      starting: replicas - ready,
      unschedulable: undefined,
      cpu: cpuLoad(sampled, ready),
      rps,
      concurrency: rps * LATENCY_S + this.#backlog,
      hasHeldRequests: false,
      coversTraffic: true,
      isIdle: rate === 0,
    };
  }

  #normal(): number {
    const { float } = this.#random;
    return Math.sqrt(-2 * Math.log(1 - float())) * Math.cos(2 * Math.PI * float());
  }
}
