import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import type { TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import { activeSplit, type Backend } from '../config/index.ts';
import type { Worker } from '../worker.ts';
import type { WorkerPool } from '../worker-pool.ts';
import type { Tally } from './tally.ts';

/** Below the period of samples, so that a hung worker does not cost a report. */
const READ_TIMEOUT_MS = 1_500;

interface Components {
  readonly clock: Clock;
  readonly pool: WorkerPool;
  readonly tally: Tally;
}

/** Reads the traffic of sampled routes from all workers. It has no timer: the agent calls it. */
export class TrafficSampler {
  readonly #components: Components;
  /** The old workers whose backend counters were read after they retired. */
  readonly #inspected = new WeakSet<Worker>();
  /** The old workers that had open requests outside their stick tables. */
  #unsampled = new Set<Worker>();
  #takenAt: number;

  constructor(components: Components) {
    this.#components = components;
    this.#takenAt = components.clock.monotonic();
  }

  /** See `EntryProxy.takeTraffic`. */
  async take(backends: readonly Backend[]): Promise<TrafficSample[] | undefined> {
    const { clock, pool, tally } = this.#components;
    const sampled = backends.filter(({ source }) => source.isSampled);
    const { all, current } = pool;
    const areRead = await Promise.all(
      all.map((worker) =>
        endsWithin(clock, READ_TIMEOUT_MS, this.#read(worker, sampled)).catch(() => false),
      ),
    );
    if (!current || !areRead[all.indexOf(current)]) return undefined;
    this.#unsampled = new Set();
    for (const worker of pool.all) this.#addGauges(worker, sampled);
    const canaries = new Map(
      sampled.map(({ source }) => [source.serviceId, activeSplit(source)?.canaryId ?? '']),
    );
    const since = this.#takenAt;
    this.#takenAt = clock.monotonic();
    return tally.take(canaries, this.#takenAt - since);
  }

  async #read(worker: Worker, sampled: readonly Backend[]): Promise<void> {
    await worker.traffic.read();
    if (!worker.isRetired) return worker.traffic.readRetries(sampled);
    if (this.#inspected.has(worker) && !this.#unsampled.has(worker)) return;
    await worker.sample();
    this.#inspected.add(worker);
  }

  /** A WebSocket that is older than its service's policy is in no stick table, but must keep the service awake. */
  #addGauges(worker: Worker, sampled: readonly Backend[]): void {
    const counted = worker.traffic.addGauges();
    if (!this.#inspected.has(worker)) return;
    for (const { name, source } of sampled) {
      const open = worker.samples.get(name)?.activeRequests;
      if (!open || counted.has(source.serviceId)) continue;
      this.#components.tally.ofService(source.serviceId).open += open;
      this.#unsampled.add(worker);
    }
  }
}
