// Stands in for `GET /outcome`, which Docker and daemons before 0.5.0 lack.
// No other file of a client judges by counts of tasks or by kinds of findings.

import type { ServiceObject, TaskObject } from '../../../common/api/docker/objects.ts';
import {
  CRASHES,
  type Diagnosis,
  ERROR_GRACE_MS,
  type Finding,
  SERVING_FAULTS,
  START_BLOCKERS,
  UPDATE_FAULTS,
} from '../../../common/api/health/findings.ts';
import {
  type Judgement,
  type OutcomeQuery,
  type OutcomeReason,
  type ServiceOutcome,
  selectedSlots,
} from '../../../common/api/health/outcome.ts';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import type { JobObject } from '../../../common/api/workloads/jobs.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { hasKeptTasks } from '../../../common/workloads/update-message.ts';
import { ApiError, ignoreNotFound } from '../../client/client.ts';

/** Docker's default for `--update-monitor`. */
const MONITOR_MS = 5_000;

export interface Reader {
  get<T>(path: string): Promise<T>;
}

export interface FallbackOutcome extends ServiceOutcome {
  /** Those that were judged, which saves a progress display another listing. */
  readonly tasks?: readonly TaskObject[];
}

interface Facts {
  readonly service: ServiceObject;
  readonly tasks: readonly TaskObject[];
  readonly slots?: readonly number[] | undefined;
  readonly diagnosis?: Partial<Diagnosis> | undefined;
  readonly job?: JobObject | undefined;
}

export class FallbackJudge {
  readonly #api: Reader;
  /** By service: since when the same tasks have been up. */
  readonly #up = new Map<string, { readonly ids: string; readonly since: number }>();
  /** What `since: 'now'` stands for. The client's clock may differ from the daemon's. */
  #startedAt: string | undefined;

  constructor(api: Reader) {
    this.#api = api;
  }

  async read(query: OutcomeQuery, now: number): Promise<FallbackOutcome[]> {
    const all = await (query.services ? this.#readNamed(query) : this.#readAll(query));
    this.#startedAt ??= lastTaskUpdate(all);
    const dated = query.since === 'now' ? { ...query, since: this.#startedAt } : query;
    return all.map((facts) => {
      const { service, tasks, diagnosis } = facts;
      const findings = diagnosis?.findings ?? [];
      const count = countSlots(facts);
      const ids = `${count.up.map(({ ID }) => ID).sort()}`;
      const known = this.#up.get(service.ID);
      const since = known?.ids === ids ? known.since : now;
      this.#up.set(service.ID, { ids, since });
      const stableInMs = (query.stableMs ?? diagnosis?.stableAfterMs ?? MONITOR_MS) - (now - since);
      return {
        id: service.ID,
        name: service.Spec.Name,
        isJob: isJob(service),
        ...judge(facts, count, dated, stableInMs),
        done: count.up.length,
        total: count.total,
        serving: diagnosis?.serving,
        hasCrashed: diagnosis
          ? findings.some(({ kind }) => CRASHES.includes(kind))
          : tasks.some(({ Status }) => Status.State === 'failed'),
        warnings: findings.filter(({ kind }) => SERVING_FAULTS.includes(kind)),
        update: findings.find(({ kind }) => UPDATE_FAULTS.includes(kind)),
        cutRequests: findings.find(({ kind }) => kind === 'requests-cut'),
        tasks,
      };
    });
  }

  async #readNamed({ services = [], release }: OutcomeQuery): Promise<Facts[]> {
    const all: Facts[] = [];
    for (const [ref, slots] of selectedSlots(services)) {
      const service = await this.#api.get<ServiceObject>(`/services/${ref}`).catch(ignoreNotFound);
      if (!service) continue;
      const filters = JSON.stringify({
        service: [service.ID],
        ...(release && { '_up-to-date': ['true'] }),
      });
      const tasks = await this.#api.get<TaskObject[]>(`/tasks?${new URLSearchParams({ filters })}`);
      const diagnosis = await this.#optional<Diagnosis>(
        `/findings?object=${service.ID}&type=service`,
      );
      const job = isJob(service)
        ? await this.#optional<JobObject>(`/jobs/${service.ID}`)
        : undefined;
      all.push({ service, tasks, slots, diagnosis, job });
    }
    return all;
  }

  async #readAll({ stack }: OutcomeQuery): Promise<Facts[]> {
    const services = await this.#api.get<ServiceObject[]>('/services');
    const tasks = groupBy(await this.#api.get<TaskObject[]>('/tasks'), (task) => task.ServiceID);
    const swarm = await this.#optional<Diagnosis>('/findings');
    return services
      .filter(({ Spec }) => !stack || Spec.Labels?.[STACK_LABEL] === stack)
      .map((service) => {
        const findings = swarm?.findings.filter(({ object }) => object.id === service.ID);
        const diagnosis = findings && { findings, serving: findings[0]?.serving !== false };
        return { service, tasks: tasks.get(service.ID) ?? [], diagnosis };
      });
  }

  #optional<T>(path: string): Promise<T | undefined> {
    return this.#api.get<T>(path).catch((error: unknown) => {
      if (error instanceof ApiError && error.status < 500) return undefined;
      throw error;
    });
  }
}

function lastTaskUpdate(all: readonly Facts[]): string {
  const times = all.flatMap(({ tasks }) => tasks.map(({ UpdatedAt }) => Date.parse(UpdatedAt)));
  return new Date(times.reduce((last, time) => Math.max(last, time || 0), 0)).toISOString();
}

interface Count {
  /** A task for each slot that runs or has completed. */
  readonly up: readonly TaskObject[];
  readonly total: number;
}

function countSlots({ service, tasks, slots }: Facts): Count {
  const { Mode, TaskTemplate } = service.Spec;
  const mayEnd = isJob(service) || (TaskTemplate?.RestartPolicy?.Condition ?? 'any') !== 'any';
  const isWanted = ({ DesiredState }: TaskObject) =>
    /^(ready|running|complete)$/.test(DesiredState);
  const isCompleted = ({ Status }: TaskObject) => mayEnd && Status.State === 'complete';
  const isUp = (task: TaskObject) =>
    isCompleted(task) || (!isJob(service) && task.Status.State === 'running');
  const current = tasks.filter(
    ({ DesiredState, JobIteration, CanaryID }) =>
      DesiredState !== 'remove' &&
      !CanaryID &&
      JobIteration?.Index === service.JobStatus?.JobIteration.Index,
  );
  const isGlobal = Mode?.Global ?? Mode?.GlobalJob;
  const taken = [...groupBy(current, (task) => (isGlobal ? task.NodeID : task.Slot)).values()]
    .map((slot) => slot.filter(slot.some(isWanted) ? isWanted : isCompleted))
    .filter((slot) => slot.length > 0 || isJob(service));
  const total = isGlobal
    ? taken.length
    : (Mode?.Replicated?.Replicas ?? Mode?.ReplicatedJob?.TotalCompletions ?? 1);
  const chosen = taken.filter(([task]) => slots?.includes(task?.Slot ?? 0) ?? true);
  return {
    up: chosen.flatMap((slot) => slot.find(isUp) ?? []),
    total: slots
      ? Math.min(slots.length, chosen.length + Math.max(0, total - taken.length))
      : total,
  };
}

function judge(
  facts: Facts,
  { up, total }: Count,
  { release, since = '' }: OutcomeQuery,
  stableInMs: number,
): Judgement {
  const { service, tasks, slots, diagnosis } = facts;
  const {
    Spec: { Mode },
    UpdateStatus,
    AutoscaleStatus,
  } = service;
  if (service.Stopped || (slots && (!Mode?.Replicated || total === 0)))
    return { state: 'succeeded', reason: 'idle' };
  if (release && (UpdateStatus?.State?.endsWith('paused') || hasKeptTasks(UpdateStatus)))
    return { state: 'failed', reason: 'update-halted', message: UpdateStatus?.Message };
  const isRelevant = ({ kind, task: quoted }: Finding) => {
    const task = tasks.find(({ ID }) => ID === quoted?.id);
    if (task && slots && !slots.includes(task.Slot ?? 0)) return false;
    const isEarlier =
      task?.DesiredState === 'shutdown' && Date.parse(task.UpdatedAt) <= Date.parse(since);
    return !UPDATE_FAULTS.includes(kind) && (!isEarlier || kind === 'restarts-exhausted');
  };
  const findings = diagnosis?.findings?.filter(isRelevant) ?? [];
  const isRollingOut =
    Boolean(release) && /^(updating|rollback_started)$/.test(UpdateStatus?.State ?? '');
  // The tasks that the autoscaler adds may never find a node.
  const isEnough =
    AutoscaleStatus && !isRollingOut && up.length >= Math.max(1, AutoscaleStatus.Min);
  const awaitsTasks = total === 0 && (Mode?.Global ?? Mode?.GlobalJob);
  const isUnknown = findings.some(({ kind }) => kind === 'task-state-unknown');
  if ((up.length !== total && !isEnough) || awaitsTasks || isUnknown)
    return judgeMissing(facts, findings, isRollingOut);
  const hasCompleted = total > 0 && up.every(({ Status }) => Status.State === 'complete');
  // An update may yet count the exit as its failure.
  if (isJob(service) || (hasCompleted && !isRollingOut))
    return { state: 'succeeded', reason: 'completed' };
  if (stableInMs > 0) return { state: 'pending', reason: 'verifying', stableInMs };
  const success = { state: 'succeeded', reason: total > 0 ? 'running' : 'idle' } as const;
  if (diagnosis?.serving !== false) return success;
  if (release) {
    const cause = findings.find(
      ({ kind }) => SERVING_FAULTS.includes(kind) && kind !== 'not-listening',
    );
    return cause ? { state: 'failed', reason: 'not-serving', cause } : success;
  }
  const error = findings.find(({ severity }) => severity === 'error');
  return error
    ? failedBy(error, 'not-serving')
    : { state: 'pending', reason: 'not-serving', cause: findings[0] };
}

function judgeMissing(
  { service, tasks, job }: Facts,
  findings: readonly Finding[],
  isRollingOut: boolean,
): Judgement {
  const [run] = job?.Runs ?? [];
  if (run?.State === 'failed')
    return { state: 'failed', reason: 'tasks-failing', message: run.Message };
  const errors = findings.filter(({ severity, task }) => severity === 'error' && task);
  const ofData = errors.find(({ kind }) => kind === 'volume-unavailable');
  if (ofData) return failedBy(ofData, 'no-data');
  const [error] = isRollingOut || isJob(service) ? [] : errors;
  if (error)
    return failedBy(
      error,
      ['unschedulable', 'unallocated'].includes(error.kind) ? 'unplaced' : 'tasks-failing',
    );
  const { Err, State } =
    tasks.findLast(({ DesiredState }) => DesiredState !== 'shutdown')?.Status ?? {};
  const cause = findings.find(({ kind, task }) => task && START_BLOCKERS.includes(kind));
  return { state: 'pending', reason: 'converging', message: Err || State, cause };
}

function failedBy(cause: Finding, reason: OutcomeReason): Judgement {
  const message = cause.task?.error ?? cause.summary;
  return { state: 'failed', reason, message, cause, graceMs: cause.graceMs ?? ERROR_GRACE_MS };
}

function isJob({ Spec }: ServiceObject): boolean {
  return Boolean(Spec.Mode?.ReplicatedJob ?? Spec.Mode?.GlobalJob);
}
