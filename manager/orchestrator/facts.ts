import { durationMs } from '../../common/docker/duration.ts';
import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import { isIngressPort } from '../../common/net/published-ports.ts';
import type { Node, Service, Task } from '../../proto/gen/swarm/objects.ts';
import {
  NodeSpec_Availability as Availability,
  RestartPolicy_RestartCondition as Condition,
  type RestartPolicy,
} from '../../proto/gen/swarm/specs.ts';
import { NodeState, TaskState } from '../../proto/gen/swarm/types.ts';
import { taskTime, updateTime } from '../store/logical-time.ts';

/** What the decisions of the orchestrators are made of: small questions to tasks and nodes. */

const DEFAULT_RESTART_DELAY_MS = 5_000;

export function stateOf(task: Task): TaskState {
  return task.status?.state ?? TaskState.NEW;
}

/** It is meant to run, now or later; a task of a job, to run to its end. */
export function isRunnable(task: Task): boolean {
  return task.desiredState <= TaskState.COMPLETE;
}

export function isRunning(task: Task): boolean {
  return stateOf(task) === TaskState.RUNNING;
}

/** The scheduler found no node for it, or the allocator no address. */
export function isUnplaced(task: Task): boolean {
  return isRunnable(task) && stateOf(task) < TaskState.ASSIGNED && Boolean(task.status?.err);
}

/** By version, not by content: an earlier update may have wanted the same. */
export function isOfThisUpdate(service: Service, task: Task): boolean {
  return (
    task.specVersion?.index === service.specVersion?.index && taskTime(task) >= updateTime(service)
  );
}

/** A task that a drain or a rebalance is moving, and its replacement. */
export interface Move {
  readonly old: Task;
  readonly next: Task;
}

/** The move in flight among the runnable tasks of a slot. */
export function moveIn(runnable: readonly Task[]): Move | undefined {
  for (const next of runnable) {
    const old = next.replaces && runnable.find(({ id }) => id === next.replaces);
    if (old) return { old, next };
  }
  return undefined;
}

/** Its observed state will not change any more. */
export function hasEnded(task: Task): boolean {
  return stateOf(task) > TaskState.RUNNING;
}

/** It ended without having been told to. */
export function endedByItself(task: Task): boolean {
  const state = stateOf(task);
  return state === TaskState.COMPLETE || state === TaskState.FAILED || state === TaskState.REJECTED;
}

/** It has a node, and its container may be running there. */
export function mayBeRunning(task: Task): boolean {
  const state = stateOf(task);
  return state >= TaskState.ASSIGNED && state <= TaskState.RUNNING;
}

/** When the task entered its state, by the leader's clock where it is known. */
export function stateSince(task: Task): number {
  const { appliedAt, timestamp } = task.status ?? {};
  return (appliedAt ?? timestamp)?.getTime() ?? 0;
}

/** Oldest first; the id makes the order whole. */
export function byAge(a: Task, b: Task): number {
  return taskTime(a) - taskTime(b) || (a.id < b.id ? -1 : 1);
}

export function isDown(node: Node | undefined): boolean {
  return node === undefined || node.status?.state === NodeState.DOWN;
}

function isDrained(node: Node | undefined): boolean {
  return node?.spec?.availability === Availability.DRAIN;
}

/** A graceful drain is in progress. */
export function isDraining(node: Node | undefined): boolean {
  return node?.drain !== undefined;
}

/** The scheduler may place tasks on it. */
export function isActive({ status, spec }: Node): boolean {
  const availability = spec?.availability ?? Availability.ACTIVE;
  return status?.state === NodeState.READY && availability === Availability.ACTIVE;
}

/** Tasks do not stay there. Nodes that are unknown, disconnected or paused keep theirs. */
export function isInvalid(node: Node | undefined): boolean {
  return isDown(node) || isDrained(node);
}

export interface Restart {
  readonly condition: Condition;
  readonly delayMs: number;
  readonly maxAttempts: number;
  /** 0 is for ever. */
  readonly windowMs: number;
}

export function restartOf(policy: RestartPolicy | undefined): Restart {
  const attempts = policy?.maxAttempts ?? 0;
  return {
    condition: policy?.condition ?? Condition.ANY,
    delayMs: durationMs(policy?.delay, DEFAULT_RESTART_DELAY_MS),
    // Each attempt is a stored task, so a number that an earlier release stored may be too high to count to.
    maxAttempts: attempts > CLUSTER_LIMITS.restartAttempts.max ? 0 : attempts,
    windowMs: durationMs(policy?.window, 0),
  };
}

export type Mode = 'replicated' | 'global' | 'replicatedJob' | 'globalJob';

export function modeOf(service: Service): Mode {
  return service.spec?.mode?.$case ?? 'replicated';
}

export function isJob(service: Service): boolean {
  const mode = modeOf(service);
  return mode === 'replicatedJob' || mode === 'globalJob';
}

/** What the tasks of a service are meant for once they may start. */
export function targetStateOf(service: Service): TaskState {
  return isJob(service) ? TaskState.COMPLETE : TaskState.RUNNING;
}

export function hasHostPorts({ spec }: Service): boolean {
  return (
    spec?.endpoint?.ports.some((port) => !isIngressPort(port) && port.publishedPort !== 0) ?? false
  );
}

export function isGlobal(service: Service): boolean {
  const mode = modeOf(service);
  return mode === 'global' || mode === 'globalJob';
}

/** What makes two tasks successors of one another: a slot number, or the node of a global service. */
export function slotKey(service: Service, task: Pick<Task, 'slot' | 'nodeId'>): string {
  return isGlobal(service) ? task.nodeId : `${task.slot}`;
}
