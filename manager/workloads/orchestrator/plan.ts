import type { Steps } from '../../../common/async/time-slices.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import type { CanaryTask } from '../../../proto/gen/swarm/canary.ts';
import type { Cluster, Endpoint, Node, Service } from '../../../proto/gen/swarm/objects.ts';
import { type ListenWait, Task } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { listenWaitFor } from '../../model/listen-wait.ts';
import type { Moment } from '../../model/releases/advance.ts';
import { isRejected } from '../../model/releases/facts.ts';
import { slotKey } from '../../model/services/slots.ts';
import { nextLogicalTime } from '../../model/tasks/logical-time.ts';
import { byAge, isRunnable, stateSince } from '../../model/tasks/tasks.ts';
import type { Store } from '../../store/types.ts';
import { advanced, type ServiceEvent } from '../releases/apply.ts';
import { fallbackOf, type Template } from '../releases/fallback.ts';
import { responseCheckFor } from './response-check.ts';

/** What one service looks like, as its reconciliation sees it. */
export interface ServiceView {
  readonly service: Service;
  readonly tasks: readonly Task[];
  readonly cluster: Cluster | undefined;
  readonly node: (id: string) => Node | undefined;
  readonly nodes: () => Iterable<Node>;
  /** Reads the committed state, for decisions that depend on other services' tasks or on claims. */
  readonly read: Store['view'];
  /** Milliseconds of the monotonic clock, as all times here that are waited for. */
  readonly now: number;
  /** The same moment in milliseconds since the epoch, as the store has times. */
  readonly wallTime: number;
  /** When this manager began to lead. */
  readonly ledSince: number;
  readonly random: Random;
  /** How many of `wanted` slots may be added now, within the limits of the store. */
  readonly claimSlots: (wanted: number) => number;
  /** The secrets, configs and networks of a spec that are gone. */
  readonly removedReferences: (spec: ServiceSpec) => readonly string[];
  /** Whether a volume of the task is held on its node. Absent while there are no holds. */
  readonly isHeld?: ((task: Task) => boolean) | undefined;
  /** It shows one of a canary's two versions, which no update may replace. */
  readonly isCanarySide?: boolean;
  /** With those that a canary keeps out of `tasks`. */
  readonly allTasks?: readonly Task[];
  /** For the tasks that the plan creates. */
  readonly mark?: CanaryTask;
}

export type Action =
  | { readonly kind: 'create'; readonly task: Task }
  | { readonly kind: 'desire'; readonly taskId: string; readonly state: TaskState }
  | { readonly kind: 'stop'; readonly taskId: string }
  | { readonly kind: 'unplan'; readonly taskId: string }
  | { readonly kind: 'extend'; readonly taskId: string; readonly listenWait: ListenWait }
  | { readonly kind: 'promote'; readonly taskId: string }
  | { readonly kind: 'mark'; readonly taskId: string; readonly mark: CanaryTask | undefined }
  | {
      readonly kind: 'wait';
      readonly taskId: string;
      readonly service: string;
      readonly message: string;
    }
  | { readonly kind: 'remove'; readonly taskId: string }
  /** Applies only while the service has the spec and the rollout of `base`. */
  | {
      readonly kind: 'service';
      readonly base: Service;
      readonly event: ServiceEvent;
      readonly at: Moment;
    };

const QUOTA_RETRY_MS = 30_000;

/** By times of the store, what the monotonic clock showed then. */
export type MonotonicTimes = ReadonlyMap<number, number>;

/** Where a new task goes. */
export interface Placement {
  readonly slot: number;
  /** Of a global service; '' lets the scheduler choose. */
  readonly nodeId: string;
  /** The id of the task that it replaces in a move. */
  readonly replaces?: string;
  /** It is prepared while the slot's task keeps running. */
  readonly prepared?: boolean | undefined;
  /** The version that it gets, instead of the service's. */
  readonly like?: Template | undefined;
}

/**
 * Decisions about one service in the making. Each shows at once in `slots` and `service`, so that
 * the next is made on the state as it will be.
 */
export class Plan {
  readonly view: ServiceView;
  readonly actions: Action[] = [];
  /** Tasks by slot, oldest first. */
  readonly slots = new Map<string, Task[]>();
  service: Service;
  /** When to look again although nothing changed. */
  wakeAt = Infinity;
  /** Of the tasks that it makes, and of an update that it begins. */
  readonly logicalTime: number;
  /** Those that it needed, for the next plan. */
  readonly monotonicTimes = new Map<number, number>();
  readonly #earlier: MonotonicTimes;
  #endpoint: Endpoint | undefined;
  #fallback: { readonly of: Service; readonly template: Template | undefined } | undefined;

  constructor(view: ServiceView, earlier: MonotonicTimes = new Map()) {
    this.#earlier = earlier;
    this.logicalTime = nextLogicalTime(view.service, view.allTasks ?? view.tasks, view.wallTime);
    this.view = view;
    this.service = view.service;
  }

  /** What new tasks run in place of a rejected release. */
  get fallback(): Template | undefined {
    const { service } = this;
    if (!isRejected(service)) return undefined;
    if (this.#fallback?.of !== service)
      this.#fallback = { of: service, template: this.view.read((tx) => fallbackOf(tx, service)) };
    return this.#fallback.template;
  }

  /** Fills `slots`. Comes before any decision. */
  *load(): Steps {
    for (const task of this.view.tasks) {
      this.#slot(task).push(task);
      yield;
    }
    for (const slot of this.slots.values()) {
      slot.sort(byAge);
      yield;
    }
  }

  /** How many of `wanted` new slots the quota allows. No event tells when it grows, so a timer does. */
  allowedSlots(wanted: number): number {
    if (wanted <= 0) return 0;
    const allowed = this.view.claimSlots(wanted);
    if (allowed < wanted) this.wake(this.view.now + QUOTA_RETRY_MS);
    return allowed;
  }

  create(place: Placement, desiredState: TaskState): Task {
    const { view, service } = this;
    const slot = this.slots.get(slotKey(service, place)) ?? [];
    const like = place.like ?? (place.replaces ? undefined : this.fallback);
    const stopsFirst = place.replaces ? desiredState === TaskState.READY : Boolean(place.prepared);
    const task = newTask(service, view.cluster, {
      ...place,
      like,
      id: newId(view.random),
      desiredState,
      now: new Date(view.wallTime),
      logicalTime: this.logicalTime,
      endpoint: this.#newEndpoint(like ? like.endpoint?.spec : service.spec?.endpoint),
      canary: view.mark,
      listenWait: like
        ? undefined
        : listenWaitFor(service, {
            slot,
            tasks: view.allTasks ?? view.tasks,
            isMove: place.replaces !== undefined,
          }),
      responseCheck: like ? undefined : responseCheckFor(service, view, slot, stopsFirst),
    });
    this.actions.push({ kind: 'create', task });
    this.#slot(task).push(task);
    return task;
  }

  /** Desired states only go forward. */
  desire(task: Task, state: TaskState): void {
    if (task.desiredState >= state) return;
    this.actions.push({ kind: 'desire', taskId: task.id, state });
    this.#change(task, { desiredState: state });
  }

  /** Shuts the task down for a stop of its service. */
  stop(task: Task): void {
    this.actions.push({ kind: 'stop', taskId: task.id });
    this.#change(task, { desiredState: TaskState.SHUTDOWN, wasStopped: true });
  }

  /** Abandons the move that a rebalance planned for the task, if any. */
  unplan(task: Task): void {
    if (!task.plannedMove) return;
    this.actions.push({ kind: 'unplan', taskId: task.id });
    this.#change(task, { plannedMove: undefined });
  }

  /** Makes a prepared task the slot's task. */
  promote(task: Task): void {
    this.actions.push({ kind: 'promote', taskId: task.id });
    this.#change(task, { prepared: undefined });
  }

  /** Says in the status of a task at READY which service it waits for. */
  noteWait(task: Task, service: string, message: string): void {
    this.actions.push({ kind: 'wait', taskId: task.id, service, message });
  }

  advance(event: ServiceEvent): void {
    const at = { now: new Date(this.view.wallTime), logicalTime: this.logicalTime };
    this.actions.push({ kind: 'service', base: this.service, event, at });
    this.service = this.view.read((tx) => advanced(tx, this.service, at, event));
  }

  wake(at: number): void {
    this.wakeAt = Math.min(this.wakeAt, at);
  }

  /** The tasks of a slot that are meant to run. */
  runnable(key: string): Task[] {
    return (this.slots.get(key) ?? []).filter(isRunnable);
  }

  nodeOf(task: Task): Node | undefined {
    return task.nodeId ? this.view.node(task.nodeId) : undefined;
  }

  /** By the monotonic clock; now for a task not yet written. */
  createdAt(task: Task): number {
    return this.momentOf(task.meta?.createdAt?.getTime() ?? this.view.wallTime);
  }

  /**
   * For deadlines at which a task is given up on. They begin anew with each leader, whose clock may be ahead
   * of the one that dated the task.
   */
  watchedSince(task: Task): number {
    return Math.max(this.createdAt(task), this.view.ledSince);
  }

  /** When the task entered its state, by the monotonic clock. */
  stateSince(task: Task): number {
    return this.momentOf(stateSince(task));
  }

  /**
   * A time is converted once, so that no wait gets longer or shorter when the wall clock is set meanwhile.
   * One that is yet to come is of a clock that was ahead.
   */
  momentOf(time: number): number {
    const { now, wallTime } = this.view;
    const moment = this.#earlier.get(time) ?? now - Math.max(0, wallTime - time);
    this.monotonicTimes.set(time, moment);
    return moment;
  }

  /** One for all new tasks, so that the store encodes its ports once. */
  #newEndpoint(spec: Endpoint['spec']): Endpoint {
    if (!this.#endpoint || this.#endpoint.spec !== spec) {
      this.#endpoint = { spec, ports: [], virtualIps: [] };
    }
    return this.#endpoint;
  }

  #change(task: Task, change: Partial<Task>): void {
    const slot = this.#slot(task);
    slot[slot.findIndex(({ id }) => id === task.id)] = { ...task, ...change };
  }

  #slot(task: Task): Task[] {
    const key = slotKey(this.service, task);
    const slot = this.slots.get(key) ?? [];
    this.slots.set(key, slot);
    return slot;
  }
}

export function newTask(
  service: Service,
  cluster: Cluster | undefined,
  init: Placement & {
    id: string;
    desiredState: TaskState;
    now: Date;
    logicalTime: number;
    endpoint: Endpoint;
    listenWait: Task['listenWait'];
    responseCheck?: Task['responseCheck'];
    canary?: CanaryTask | undefined;
  },
): Task {
  const spec = init.like?.spec ?? service.spec?.task;
  const { id, slot, nodeId, desiredState, now, logicalTime } = init;
  return {
    ...Task.fromPartial({ id, slot, nodeId, desiredState, logicalTime, serviceId: service.id }),
    serviceAnnotations: service.spec?.annotations,
    spec,
    specVersion: (init.like ?? service).specVersion,
    endpoint: init.endpoint,
    listenWait: init.listenWait,
    responseCheck: init.responseCheck,
    canary: init.canary,
    replaces: init.replaces,
    prepared: init.prepared || undefined,
    logDriver: spec?.logDriver ?? cluster?.spec?.taskDefaults?.logDriver,
    jobIteration: service.jobStatus?.jobIteration,
    status: {
      state: TaskState.NEW,
      timestamp: now,
      message: 'created',
      err: '',
      appliedBy: '',
      appliedAt: now,
    },
  };
}
