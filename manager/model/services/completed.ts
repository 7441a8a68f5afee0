// Work that was meant to end, and ended with 0.

import { groupBy } from '../../../common/base/group-by.ts';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service, Task, VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  type EndpointSpec,
  type ServiceSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { isJob } from '../specs/modes.ts';
import { hasSucceeded } from '../tasks/reason.ts';
import { isExhausted, restartOf } from '../tasks/restart-policy.ts';
import { byAge, lifetime } from '../tasks/tasks.ts';
import { SHORT_RUN_MS } from '../thresholds.ts';
import { isDirty, isNewRelease } from './dirty.ts';
import { slotKey } from './slots.ts';

/** Under the restart condition `any`, a service's task is meant to keep running, so any exit is a failure. */
export function isCompletedTask(task: Task): boolean {
  if (!hasSucceeded(task)) return false;
  const isOfJob = task.desiredState === TaskState.COMPLETE || task.jobIteration !== undefined;
  if (isOfJob) return true;
  return restartOf(task.spec?.restart).condition !== Condition.ANY && !wasServer(task);
}

/** Ports alone make no server: a short run, such as an ACME client's, may have them too. */
function wasServer(task: Task): boolean {
  return isExposed(task.endpoint?.spec) && lifetime(task) > SHORT_RUN_MS;
}

function isExposed(endpoint: EndpointSpec | undefined): boolean {
  return Boolean(endpoint?.ports.length) || isRouted(endpoint);
}

/** For the tasks of a service's slot, oldest first. The reaper keeps the last one. */
export function isCompletedSlot(slot: readonly Task[]): boolean {
  const last = slot.at(-1);
  return last !== undefined && isCompletedTask(last) && isExhausted(slot);
}

/** The number of completed slots of a service that is no job, given all its tasks. */
export function completedSlots(service: Service, tasks: readonly Task[]): number {
  if (!tasks.some(isCompletedTask)) return 0;
  const stable = tasks.filter(({ canary }) => !canary).sort(byAge);
  return [...groupBy(stable, (task) => slotKey(service, task)).values()].filter(isCompletedSlot)
    .length;
}

/** A task that completed the work of `former`. A return to that spec would repeat it, which may do harm. */
export function completedTaskOf(
  service: Service,
  tasks: readonly Task[],
  former: ServiceSpec | undefined,
): Task | undefined {
  if (!former || isJob(service) || !tasks.some(isCompletedTask)) return undefined;
  const isFormer = (task: Task) =>
    isDirty(service, task, undefined) && !isNewRelease({ ...former, task: task.spec }, former);
  const last = tasks.toSorted(byAge).findLast(isFormer);
  return last && isCompletedTask(last) ? last : undefined;
}

/** It is never restarted, and has none of a server's ports, routes and health checks. */
export function looksOneShot({ spec }: Service): boolean {
  if (spec?.task?.restart?.condition !== Condition.NONE) return false;
  if (isExposed(spec.endpoint)) return false;
  return containersIn(spec.task).every(
    ({ healthcheck }) => (healthcheck?.test[0] ?? 'NONE') === 'NONE',
  );
}

/** An operation on its volume neither stops nor starts such a slot. */
export function isCompletedOwner(tx: ReadTx, { service: name, slot }: VolumeOwner): boolean {
  const [service] = tx.find('service', { name });
  const tasks = service ? tx.find('task', { slot: { serviceId: service.id, slot } }) : [];
  const history = tasks.toSorted(byAge);
  return service && isJob(service)
    ? history.slice(-1).some(isCompletedTask)
    : isCompletedSlot(history);
}
