import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import type { TaskSample, TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import { SAMPLE_TTL_MS } from './coverage.ts';
import { type CpuLoad, cpuLoad, type TaskCpu } from './cpu.ts';
import type { Replicas } from './replicas.ts';

/** A service's load at one moment, over all its tasks and entry nodes. */
export interface Observation extends Omit<Replicas, 'serving'> {
  readonly cpu: CpuLoad;
  readonly rps: number;
  readonly concurrency: number;
  readonly hasHeldRequests: boolean;
  readonly coversTraffic: boolean;
  /** It is known to have had no request, open connection or direct traffic. */
  readonly isIdle: boolean;
}

interface EntryLoad {
  at: number;
  rps: number;
  concurrency: number;
  held: number;
}

interface TaskLoad {
  readySince: number | undefined;
  cores: number;
  cpuAt: number;
  directTrafficAt: number;
}

/** The latest samples of one service. Times are monotonic. */
export class ServiceLoad {
  readonly #entries = new Map<string, EntryLoad>();
  readonly #tasks = new Map<string, TaskLoad>();
  #hasDirectTraffic = false;
  /** An entry node has reported a request or a connection since the last observation. */
  hasRequests = false;

  addTraffic(nodeId: string, sample: TrafficSample, durationMs: number, at: number): void {
    const { stable, canary, concurrency, open, held, uncompared = 0 } = sample;
    const requests = (stable?.requests ?? 0) + (canary?.requests ?? 0) + uncompared;
    if (requests + open + held + concurrency > 0) this.hasRequests = true;
    // An early report is too short for a rate, so the previous one stands for the rest of the period.
    const periodMs = Math.max(durationMs, SAMPLE_PERIOD_MS);
    const entry = this.#entries.get(nodeId) ?? { at, rps: 0, concurrency, held };
    entry.rps = entry.rps * (1 - durationMs / periodMs) + (1_000 * requests) / periodMs;
    entry.at = at;
    entry.concurrency = concurrency;
    entry.held = held;
    this.#entries.set(nodeId, entry);
  }

  clearTraffic(nodeId: string): void {
    this.#entries.delete(nodeId);
  }

  addTask({ taskId, cpuCores, hasDirectTraffic }: TaskSample, at: number): void {
    const load = this.#taskLoad(taskId);
    if (hasDirectTraffic) this.#hasDirectTraffic = true;
    if (hasDirectTraffic !== undefined) load.directTrafficAt = at;
    if (cpuCores === undefined) return;
    load.cores = cpuCores;
    load.cpuAt = at;
  }

  observe(replicas: Replicas, coversTraffic: boolean, now: number): Observation {
    const { serving, ready, starting, unschedulable } = replicas;
    const { cpu, coversDirectTraffic } = this.#observeTasks(serving, now);
    const { rps, concurrency, hasHeldRequests } = this.#observeTraffic(now);
    const isActive = this.hasRequests || this.#hasDirectTraffic;
    const isIdle = !isActive && coversTraffic && coversDirectTraffic;
    this.hasRequests = false;
    this.#hasDirectTraffic = false;
    return {
      ready,
      starting,
      unschedulable,
      cpu,
      rps,
      concurrency,
      hasHeldRequests,
      coversTraffic,
      isIdle,
    };
  }

  #observeTasks(serving: Replicas['serving'], now: number) {
    const sampled: TaskCpu[] = [];
    let coversDirectTraffic = true;
    for (const { id, spec } of serving.values()) {
      const load = this.#taskLoad(id);
      load.readySince ??= now;
      if (now - load.directTrafficAt > SAMPLE_TTL_MS) coversDirectTraffic = false;
      if (now - load.cpuAt <= SAMPLE_TTL_MS)
        sampled.push({ spec, cores: load.cores, ageMs: now - load.readySince });
    }
    if (this.#tasks.size > serving.size)
      for (const id of this.#tasks.keys()) if (!serving.has(id)) this.#tasks.delete(id);
    return { cpu: cpuLoad(sampled, serving.size), coversDirectTraffic };
  }

  #taskLoad(id: string): TaskLoad {
    const known = this.#tasks.get(id);
    if (known) return known;
    const load = { readySince: undefined, cores: 0, cpuAt: -Infinity, directTrafficAt: -Infinity };
    this.#tasks.set(id, load);
    return load;
  }

  #observeTraffic(now: number) {
    const total = { rps: 0, concurrency: 0, hasHeldRequests: false };
    for (const [nodeId, { at, rps, concurrency, held }] of this.#entries) {
      if (now - at > SAMPLE_TTL_MS) {
        this.#entries.delete(nodeId);
        continue;
      }
      total.rps += rps;
      total.concurrency += concurrency;
      total.hasHeldRequests ||= held > 0;
    }
    return total;
  }
}
