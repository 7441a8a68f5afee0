import { SAMPLE_PERIOD_MS } from '../../common/samples/period.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import type { TaskSample, TrafficSample } from '../../proto/gen/swarm/samples.ts';
import { servingOf } from '../model/serving.ts';
import { isRunnable, isUnplaced } from '../model/tasks.ts';
import type { ReadTx } from '../store/types.ts';
import { SAMPLE_TTL_MS } from './coverage.ts';
import { type CpuLoad, cpuLoad, type TaskCpu } from './cpu.ts';

/** A service's load at one moment, over all its tasks and entry nodes. */
export interface Observation {
  /** Replicas that answer. A canary's tasks are not replicas. */
  readonly ready: number;
  /** Tasks that do not answer, other than the unschedulable ones. */
  readonly starting: number;
  /** The scheduler's reason, if a replica has no node. */
  readonly unschedulable: string | undefined;
  readonly cpu: CpuLoad;
  readonly rps: number;
  readonly concurrency: number;
  readonly hasHeldRequests: boolean;
  readonly coversTraffic: boolean;
  /** It is known to have had no request, open connection or direct traffic. */
  readonly isIdle: boolean;
}

interface EntryLoad {
  readonly at: number;
  readonly rps: number;
  readonly concurrency: number;
  readonly held: number;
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
  #tasks = new Map<string, TaskLoad>();
  #hasDirectTraffic = false;
  /** An entry node has reported a request or a connection since the last observation. */
  hasRequests = false;

  addTraffic(nodeId: string, sample: TrafficSample, durationMs: number, at: number): void {
    const { stable, canary, concurrency, open, held, uncompared = 0 } = sample;
    const requests = (stable?.requests ?? 0) + (canary?.requests ?? 0) + uncompared;
    if (requests + open + held + concurrency > 0) this.hasRequests = true;
    // An early report is too short for a rate, so the previous one stands for the rest of the period.
    const periodMs = Math.max(durationMs, SAMPLE_PERIOD_MS);
    const earlier = (this.#entries.get(nodeId)?.rps ?? 0) * (1 - durationMs / periodMs);
    const rps = earlier + (1_000 * requests) / periodMs;
    this.#entries.set(nodeId, { at, rps, concurrency, held });
  }

  clearTraffic(nodeId: string): void {
    this.#entries.delete(nodeId);
  }

  addTask({ taskId, cpuCores, hasDirectTraffic }: TaskSample, at: number): void {
    const load = this.#tasks.get(taskId) ?? unsampled();
    this.#tasks.set(taskId, load);
    if (hasDirectTraffic) this.#hasDirectTraffic = true;
    if (hasDirectTraffic !== undefined) load.directTrafficAt = at;
    if (cpuCores === undefined) return;
    load.cores = cpuCores;
    load.cpuAt = at;
  }

  observe(tx: ReadTx, service: Service, coversTraffic: boolean, now: number): Observation {
    const serving = servingOf(tx, service).tasks;
    const { cpu, coversDirectTraffic } = this.#observeTasks(serving, now);
    const tasks = tx.find('task', { serviceId: service.id });
    const waiting = tasks.filter((task) => isRunnable(task) && !serving.has(task) && !task.canary);
    const slots = new Set<number>();
    for (const { slot, canary } of serving) if (!canary) slots.add(slot);
    const isActive = this.hasRequests || this.#hasDirectTraffic;
    this.hasRequests = false;
    this.#hasDirectTraffic = false;
    return {
      ready: slots.size,
      starting: waiting.filter((task) => !isUnplaced(task)).length,
      unschedulable: waiting.find((task) => isUnplaced(task) && !slots.has(task.slot))?.status?.err,
      cpu,
      coversTraffic,
      isIdle: !isActive && coversTraffic && coversDirectTraffic,
      ...this.#observeTraffic(now),
    };
  }

  #observeTasks(serving: ReadonlySet<Task>, now: number) {
    const known = this.#tasks;
    const sampled: TaskCpu[] = [];
    let coversDirectTraffic = true;
    this.#tasks = new Map();
    for (const { id, spec } of serving) {
      const load = known.get(id) ?? unsampled();
      this.#tasks.set(id, load);
      load.readySince ??= now;
      if (now - load.directTrafficAt > SAMPLE_TTL_MS) coversDirectTraffic = false;
      if (now - load.cpuAt <= SAMPLE_TTL_MS)
        sampled.push({ spec, cores: load.cores, ageMs: now - load.readySince });
    }
    return { cpu: cpuLoad(sampled, serving.size), coversDirectTraffic };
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

function unsampled(): TaskLoad {
  return { readySince: undefined, cores: 0, cpuAt: -Infinity, directTrafficAt: -Infinity };
}
