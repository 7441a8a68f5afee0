import { ERROR_GRACE_MS } from '../../../common/api/health/findings.ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import {
  StackEntry_Action as Action,
  StackDependency_Condition as Condition,
  type Stack,
  type StackEntry,
  type StackFailure,
} from '../../../proto/gen/swarm/stacks.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { byAge, hasEnded, isRunnable, mayBeRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { outgoingWriters } from '../data/writers.ts';
import { assess, type Progress, type Step } from '../progress.ts';
import { holderKeys, keyOf } from '../revisions.ts';

export const DEFAULT_TIMEOUT_SECONDS = 300;

export interface DueStep {
  readonly entry: StackEntry;
  readonly step: Step;
}

/** Times are monotonic. */
interface Tracked {
  readonly entry: StackEntry;
  readonly name: string;
  progress?: Progress;
  isDirty: boolean;
  /** The most up-to-date tasks that it has had: a service that flaps makes no progress. */
  mostUpToDate: number;
  /** The longest `checkTimeMs` that it has had. */
  checkTimeMs: number;
  progressedAt?: number | undefined;
  unplacedAt?: number | undefined;
  wakeAt: number;
  /** The steps that this leader has written. One that is due again was undone by another client. */
  readonly written: Set<string>;
}

/**
 * Caches the progress of a rollout's services, so that a commit costs only the services that it
 * concerns, and adds the timeouts. A new leader starts them anew.
 */
export class RolloutTracker {
  readonly #clock: Clock;
  readonly #stack: Stack;
  /** By key, dependencies first. */
  readonly #services = new Map<string, Tracked>();
  readonly #byName = new Map<string, Tracked>();
  readonly #dependents: ReadonlyMap<
    string,
    { readonly service: Tracked; readonly isOptional: boolean }[]
  >;

  constructor(clock: Clock, stack: Stack, entries: readonly StackEntry[]) {
    this.#clock = clock;
    this.#stack = stack;
    for (const entry of entries.filter(({ action }) => action !== Action.KEEP)) {
      const name = nameOf(entry.service?.spec);
      const service = {
        entry,
        name,
        isDirty: true,
        mostUpToDate: 0,
        checkTimeMs: 0,
        wakeAt: Infinity,
        written: new Set<string>(),
      };
      this.#services.set(keyOf(entry), service);
      this.#byName.set(name, service);
    }
    const edges = [...this.#services.values()].flatMap((service) => [
      ...serviceOf(service.entry).dependsOn.map(({ key, isOptional }) => ({
        key,
        service,
        isOptional,
      })),
      ...holderKeys(service.entry).map((key) => ({
        key,
        service,
        isOptional: false,
      })),
    ]);
    this.#dependents = groupBy(edges, ({ key }) => key);
  }

  /** Notes that a service or one of its tasks changed; without a name, that any may have. */
  touch(name?: string): void {
    const services = name === undefined ? this.#services.values() : [this.#byName.get(name)];
    for (const service of services) if (service) service.isDirty = true;
  }

  /** Brings the progress up to date, and returns the writes that are due. */
  *refresh(tx: ReadTx): Steps<DueStep[]> {
    const due: DueStep[] = [];
    const progressOf = (key: string) => this.#services.get(key)?.progress;
    const outgoing = outgoingWriters(tx, nameOf(this.#stack.spec));
    for (const [key, service] of this.#services) {
      // In this state it waits for the tasks of other services.
      if (service.progress?.state === 'removing') service.isDirty = true;
      if (!service.isDirty && service.wakeAt > this.#clock.monotonic()) continue;
      service.isDirty = false;
      const { entry, progress: before } = service;
      if (before?.state === 'failed') continue;
      const assessed = assess(
        { tx, stack: this.#stack, now: this.#clock.now(), progressOf, outgoing },
        entry,
      );
      const progress = this.#withTimeouts(tx, service, assessed);
      service.progress = progress;
      if (progress.step) due.push({ entry, step: progress.step });
      if (!isSameForDependents(before, progress)) {
        for (const dependent of this.#dependents.get(key) ?? []) dependent.service.isDirty = true;
      }
      yield;
    }
    return due;
  }

  markWritten({ entry, step }: DueStep): void {
    const service = this.#services.get(keyOf(entry));
    service?.written.add(JSON.stringify(step));
    this.touch(service?.name);
  }

  get isReady(): boolean {
    return [...this.#services.values()].every(
      ({ progress, isDirty }) => progress?.state === 'ready' && !isDirty,
    );
  }

  /** The failure that ends the rollout. Optional dependents of the failed service are written first. */
  get failure(): StackFailure | undefined {
    for (const [key, { name, progress }] of this.#services) {
      if (progress?.state !== 'failed') continue;
      const awaited = this.#dependents
        .get(key)
        ?.some(({ service, isOptional }) => isOptional && isAdvancing(service.progress));
      if (!awaited)
        return { key, name, message: progress.message ?? '', taskId: progress.failedTask ?? '' };
    }
    return undefined;
  }

  /** When `refresh` has to run without a commit. */
  get wakeAt(): number {
    let earliest = Infinity;
    for (const { wakeAt } of this.#services.values()) earliest = Math.min(earliest, wakeAt);
    return earliest;
  }

  #withTimeouts(tx: ReadTx, service: Tracked, progress: Progress): Progress {
    const now = this.#clock.monotonic();
    const { state, step, upToDate, isUnplaced, changesAt = Infinity } = progress;
    const fail = (message: string, failedTask?: string): Progress => ({
      state: 'failed',
      message,
      failedTask,
      upToDate,
      desired: progress.desired,
    });
    service.wakeAt = Infinity;
    if (step && service.written.has(JSON.stringify(step)))
      return fail('it was removed during the deploy');
    // A waiting service relies on the timeout of its dependency.
    const isUntimed = state === 'waiting' || step || progress.canary === 'running';
    if (isUntimed) service.progressedAt = undefined;
    if (isUntimed || state === 'failed') return progress;
    if (upToDate > service.mostUpToDate) service.progressedAt = now;
    service.mostUpToDate = Math.max(service.mostUpToDate, upToDate);
    service.progressedAt ??= now;
    service.unplacedAt = isUnplaced ? (service.unplacedAt ?? now) : undefined;
    if (state === 'ready' && (progress.hasCompleted || !this.#mustComplete(service))) {
      service.progressedAt = undefined;
      return progress;
    }

    service.checkTimeMs = Math.max(service.checkTimeMs, progress.checkTimeMs ?? 0);
    let seconds = this.#stack.spec?.timeoutSeconds ?? 0;
    // Only a timeout that the caller chose may interrupt a task that is migrating its data.
    if (seconds === DEFAULT_TIMEOUT_SECONDS) seconds += Math.ceil(service.checkTimeMs / 1_000);
    const timeoutAt = service.progressedAt + seconds * 1_000;
    const unplacedAt = (service.unplacedAt ?? Infinity) + ERROR_GRACE_MS;
    if (unplacedAt <= now) return fail(`a task cannot be scheduled: ${progress.message}`);
    if (timeoutAt <= now) {
      const last = progress.message ? ` (${progress.message})` : '';
      return fail(`timed out after ${seconds} s${last}`, stuckTask(tx, progress));
    }
    service.wakeAt = Math.min(timeoutAt, unplacedAt, now + changesAt - this.#clock.now());
    return progress;
  }

  /** Another service waits until its tasks have exited. */
  #mustComplete({ entry }: Tracked): boolean {
    const key = keyOf(entry);
    return (this.#dependents.get(key) ?? []).some(({ service }) =>
      serviceOf(service.entry).dependsOn.some(
        (dependency) => dependency.key === key && dependency.condition === Condition.COMPLETED,
      ),
    );
  }
}

function isSameForDependents(a: Progress | undefined, b: Progress): boolean {
  return (
    a?.state === b.state &&
    a.hasStarted === b.hasStarted &&
    a.isHealthy === b.isHealthy &&
    a.hasCompleted === b.hasCompleted &&
    a.canary === b.canary &&
    a.isUndecided === b.isUndecided &&
    a.isPending === b.isPending
  );
}

/** It will be written or fail without the help of another service. */
function isAdvancing(progress: Progress | undefined): boolean {
  return (
    progress?.isPending === true && progress.state !== 'waiting' && progress.state !== 'failed'
  );
}

/** The newest task that has been on a node, and so may have logs. */
function stuckTask(tx: ReadTx, { serviceId }: Progress): string | undefined {
  const tasks = serviceId ? tx.find('task', { serviceId }).toSorted(byAge) : [];
  return tasks.findLast(
    (task) =>
      hasEnded(task) ||
      (isRunnable(task) && mayBeRunning(task) && task.desiredState !== TaskState.READY),
  )?.id;
}
