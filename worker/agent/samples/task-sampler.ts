import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { SAMPLE_REPORT_LIMITS } from '../../../common/limits/sample-reports.ts';
import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import {
  AssignmentChange_AssignmentAction as Action,
  type AssignmentsMessage,
  AssignmentsMessage_Type as Type,
} from '../../../proto/gen/swarm/dispatcher.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { TaskSample, TaskSampling } from '../../../proto/gen/swarm/samples.ts';
import type { ContainerStatus } from '../../../proto/gen/swarm/types.ts';
import type { SampleSources } from './sources.ts';

/** An early report repeats younger samples: CPU use over a few scheduler periods is noise. */
const WINDOW_MIN_MS = SAMPLE_PERIOD_MS / 2;

export interface RunningTask {
  readonly task: Pick<Task, 'id' | 'serviceId'>;
  readonly container: Pick<ContainerStatus, 'containerId' | 'sidecars'>;
}

export interface TaskSamplerComponents extends Pacing {
  readonly sources: SampleSources;
  readonly runningTasks: () => readonly RunningTask[];
}

/** By container ID. */
type CpuReadings = Map<string, { readonly seconds: number; readonly at: number }>;

/** Samples the running tasks of the services that the leader names. */
export class TaskSampler {
  readonly #components: TaskSamplerComponents;
  readonly #services = new Map<string, TaskSampling>();
  #cpu: CpuReadings = new Map();
  #watched = new Set<string>();
  #latest: { readonly at: number; readonly samples: readonly TaskSample[] } | undefined;

  constructor(components: TaskSamplerComponents) {
    this.#components = components;
  }

  get isActive(): boolean {
    return this.#services.size > 0;
  }

  take({ type, changes }: AssignmentsMessage): void {
    if (type === Type.COMPLETE) this.#services.clear();
    for (const { action, assignment } of changes) {
      if (assignment?.item?.$case !== 'sampling') continue;
      const { sampling } = assignment.item;
      if (action === Action.REMOVE) this.#services.delete(sampling.serviceId);
      else this.#services.set(sampling.serviceId, sampling);
    }
  }

  async read(): Promise<readonly TaskSample[]> {
    const { clock, runningTasks, sources } = this.#components;
    const at = clock.monotonic();
    if (this.#latest && at - this.#latest.at < WINDOW_MIN_MS) return this.#latest.samples;
    const slices = new TimeSlices(this.#components, 'agent: samples');
    const [before, watched] = [this.#cpu, new Set<string>()];
    this.#cpu = new Map();
    const samples: TaskSample[] = [];
    const sampled = runningTasks().filter(({ task }) => this.#services.has(task.serviceId));
    for (const { task, container } of sampled.slice(0, SAMPLE_REPORT_LIMITS.tasks.max)) {
      const isWatched = this.#services.get(task.serviceId)?.watchesDirectTraffic;
      if (isWatched) watched.add(container.containerId);
      samples.push({
        serviceId: task.serviceId,
        taskId: task.id,
        cpuCores: this.#taskCores(container, before),
        hasDirectTraffic: isWatched ? sources.hasDirectTraffic(container.containerId) : undefined,
      });
      if (slices.isUsedUp) await slices.next();
    }
    this.#watchOnly(watched);
    this.#latest = { at, samples };
    return samples;
  }

  /** Forgets all readings, and stops watching. */
  reset(): void {
    this.#cpu.clear();
    this.#latest = undefined;
    this.#watchOnly(new Set());
  }

  #watchOnly(containerIds: Set<string>): void {
    for (const id of this.#watched)
      if (!containerIds.has(id)) this.#components.sources.unwatchDirectTraffic(id);
    this.#watched = containerIds;
  }

  /** Sidecars count, as their reservations do. */
  #taskCores(
    { containerId, sidecars }: RunningTask['container'],
    before: CpuReadings,
  ): number | undefined {
    const main = this.#cores(containerId, before);
    const others = (sidecars?.items ?? []).map((one) => this.#cores(one.containerId, before) ?? 0);
    return main === undefined ? undefined : others.reduce((sum, cores) => sum + cores, main);
  }

  #cores(containerId: string, before: CpuReadings): number | undefined {
    const seconds = this.#components.sources.cpuSeconds(containerId);
    if (seconds === undefined) return undefined;
    const at = this.#components.clock.monotonic();
    this.#cpu.set(containerId, { seconds, at });
    const old = before.get(containerId);
    if (!old || seconds < old.seconds || at <= old.at) return undefined;
    return ((seconds - old.seconds) * 1000) / (at - old.at);
  }
}
