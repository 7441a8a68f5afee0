// The `depends_on` of a stack's services, and which of them a replacement task must wait for.

import { groupBy } from '../../common/base/group-by.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import {
  StackDependency_Condition as Condition,
  type StackService,
} from '../../proto/gen/swarm/stacks.ts';
import { NodeState, TaskReason, TaskState } from '../../proto/gen/swarm/types.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';
import { consecutiveFailures, keepsFailing } from './health/failures.ts';
import { isInvalid } from './nodes/nodes.ts';
import { isSleeping } from './services/autoscale.ts';
import { latestIteration } from './services/jobs.ts';
import { slotKey } from './services/slots.ts';
import { servingOf } from './serving.ts';
import { isGlobal, isJob, replicasOf } from './specs/modes.ts';
import { nameOf } from './specs/specs.ts';
import { declaredServices } from './specs/stack-content.ts';
import { awaitsProcess } from './tasks/awaits-process.ts';
import { hasSucceeded, isOwnFailure, reasonOf } from './tasks/reason.ts';
import { mayRestart } from './tasks/restart-policy.ts';
import {
  byAge,
  hasEnded,
  isRunnable,
  isUnplaced,
  iterationOf,
  stateOf,
  stateSince,
} from './tasks/tasks.ts';
import { DEPENDENCY_WAIT_MS, NODE_REPORT_MS, UNPLACED_DEPENDENCY_WAIT_MS } from './thresholds.ts';

const DEPENDENCIES_SHOWN = 3;

export interface Dependency {
  readonly service: Service;
  readonly condition: Condition;
}

export interface DependencyEdge {
  readonly from: string;
  readonly to: string;
}

export interface DependencyWait {
  readonly name: string;
  readonly timeoutMs: number;
}

/** Without those that are gone or idle, and those that depend on the service in turn. */
export function dependenciesOf(tx: ReadTx, service: Service): Dependency[] {
  const stack = stackOf('service', service);
  if (!stack) return [];
  const byName = declaredNow(tx, stack);
  const own = byName.get(nameOf(service.spec));
  if (!own?.dependsOn.length) return [];
  const declared = new Map([...byName.values()].map((one) => [one.key, one]));
  const services = new Map(tx.find('service', { stack }).map((one) => [nameOf(one.spec), one]));
  return own.dependsOn.flatMap(({ key, condition }) => {
    const found = services.get(nameOf(declared.get(key)?.spec));
    if (!found || found.stopped || found.cronStatus || reaches(declared, key, own.key)) return [];
    return { service: found, condition };
  });
}

/** Every `depends_on` of a stack, by the names of services that need not exist. */
export function dependencyEdges(tx: ReadTx, stack: string): DependencyEdge[] {
  const declared = [...declaredNow(tx, stack)];
  const names = new Map(declared.map(([name, { key }]) => [key, name]));
  return declared.flatMap(([from, { dependsOn }]) =>
    dependsOn.flatMap(({ key }) => {
      const to = names.get(key);
      return to ? { from, to } : [];
    }),
  );
}

function declaredNow(tx: ReadTx, stack: string): Map<string, StackService> {
  const steps = declaredServices(tx, stack);
  let step = steps.next();
  while (!step.done) step = steps.next();
  return step.value;
}

/** Each revision is free of cycles, but partial deploys combine several. */
function reaches(declared: ReadonlyMap<string, StackService>, from: string, to: string): boolean {
  const seen = new Set([from]);
  for (const key of seen) for (const next of declared.get(key)?.dependsOn ?? []) seen.add(next.key);
  return seen.has(to);
}

/** Undefined if the dependency is met, or is not on its way there. `replaced` is the dependent's previous task. */
export function dependencyWait(
  tx: ReadTx,
  { service, condition }: Dependency,
  { replaced, now }: { readonly replaced: Task; readonly now: number },
): DependencyWait | undefined {
  const all = tx
    .find('task', { serviceId: service.id })
    .filter((task) => !isJob(service) || iterationOf(task) === latestIteration(service))
    .sort(byAge);
  const wanted = all.filter(isRunnable);
  const isMet = (task: Task) =>
    meets(task, condition) && !awaitsProcess(tx, task) && !mayBeLost(tx, task, replaced, now);
  // Any replica serves, but a job must complete in every slot.
  if (condition !== Condition.COMPLETED && wanted.some(isMet)) return undefined;
  const slots = groupBy(all, (task) => slotKey(service, task));
  const coming = wanted.filter((task) => {
    const slot = slots.get(slotKey(service, task)) ?? [];
    return !isMet(task) && !isFailing(slot, task) && (!hasEnded(task) || mayRestart(task, slot));
  });
  const name = nameOf(service.spec);
  const hasNode = (task: Task) =>
    !isUnplaced(task) && !(task.nodeId && isInvalid(tx.get('node', task.nodeId)));
  if (coming.some(hasNode)) return { name, timeoutMs: DEPENDENCY_WAIT_MS };
  // A global service has no task for a node that is down.
  const awaitsNode = coming.length > 0 || (isGlobal(service) && all.some((task) => !hasNode(task)));
  // After a crash, nothing suggests that the missing node is about to return.
  return awaitsNode && !isOwnFailure(replaced)
    ? { name, timeoutMs: UNPLACED_DEPENDENCY_WAIT_MS }
    : undefined;
}

function meets(task: Task, condition: Condition): boolean {
  const state = stateOf(task);
  if (hasSucceeded(task)) return task.jobIteration !== undefined;
  if (condition === Condition.COMPLETED) return false;
  return (
    state === TaskState.RUNNING || (state === TaskState.STARTING && condition === Condition.STARTED)
  );
}

/** The managers may hear of the dependent's loss before that of its dependency. */
function mayBeLost(tx: ReadTx, task: Task, replaced: Task, now: number): boolean {
  if (hasEnded(task)) return false;
  const status = tx.get('node', task.nodeId)?.status;
  if (status?.state !== NodeState.READY) return true;
  const hasRebooted =
    replaced.nodeId === task.nodeId && reasonOf(replaced) === TaskReason.HOST_REBOOTED;
  if (hasRebooted && stateSince(task) < stateSince(replaced)) return true;
  const registeredAt = status.since?.getTime() ?? 0;
  return stateSince(task) < registeredAt && Math.abs(now - registeredAt) < NODE_REPORT_MS;
}

/** Failures before a reboot say nothing about the start after it. */
function isFailing(slot: readonly Task[], current: Task): boolean {
  const failures = consecutiveFailures(slot, current);
  const rebootAt = failures.findLastIndex((task) => reasonOf(task) === TaskReason.HOST_REBOOTED);
  return keepsFailing(failures.slice(rebootAt + 1));
}

/** The other services of its stack that do not answer, a clause each. Files seldom declare every dependency. */
export function failingDependencies(tx: ReadTx, service: Service): string[] {
  const stack = stackOf('service', service);
  const others = stack ? tx.find('service', { stack }).filter(({ id }) => id !== service.id) : [];
  return others
    .flatMap((one) => {
      if (isTurnedOff(one))
        return `${nameOf(one.spec)}, which it may depend on, is ${one.stopped ? 'stopped' : 'scaled to 0'}`;
      return servingOf(tx, one).serves === false
        ? `${nameOf(one.spec)}, which it may depend on, is not serving`
        : [];
    })
    .slice(0, DEPENDENCIES_SHOWN);
}

/** A person has stopped it, or scaled it to 0. */
export function isTurnedOff(service: Service): boolean {
  if (isJob(service) || isSleeping(service)) return false;
  return service.stopped ? !service.stopped.isOnDemand : replicasOf(service.spec) === 0;
}
