// The statuses with which an update begins, halts and ends.

import { keptTasksText } from '../../../../common/workloads/update-message.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  TaskReason,
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
  type UpdateStatus,
} from '../../../../proto/gen/swarm/types.ts';
import { automaticRollbackRefusal } from '../../../admission/service/stack-limits.ts';
import { failedCanary } from '../../../model/services/canary.ts';
import { configOf } from '../../../model/services/update-config.ts';
import { culpritOf, reasonOf } from '../../../model/tasks/reason.ts';
import { isRunnable, isUnplaced, stateOf } from '../../../model/tasks/tasks.ts';
import type { Plan } from '../plan.ts';
import type { Progress } from './update-placement.ts';

/** Why an update halts. */
interface Cause extends Pick<UpdateStatus, 'failedTaskId' | 'targetCheck'> {
  /** Follows "update paused". */
  readonly text: string;
}

export function begin(plan: Plan): void {
  plan.changeService({ updateStatus: newStatus(plan, UpdateState.UPDATING, 'update in progress') });
}

export function taskCause(slots: readonly Progress[], failedTaskId: string | undefined): Cause {
  const task = slots.find(({ created }) => created?.id === failedTaskId)?.created;
  if (task && isUnplaced(task))
    return {
      failedTaskId,
      text: `because task ${failedTaskId} could not be scheduled: ${task.status?.err}`,
    };
  const error = task && leftNoLogs(task) && task.status?.err;
  const text = `due to failure or early termination of task ${failedTaskId}${error ? `: ${error}` : ''}`;
  return { failedTaskId, text };
}

/** Its logs may say nothing of the cause. */
function leftNoLogs(task: Task): boolean {
  return (
    stateOf(task) === TaskState.REJECTED ||
    reasonOf(task) === TaskReason.BAD_RESPONSES ||
    culpritOf(task) === 'platform'
  );
}

/** Pauses the update, or turns it into a rollback. */
export function halt(plan: Plan, { text, ...cause }: Cause, mustRollBack = false): void {
  const { updateStatus, previousSpec, previousSpecVersion } = plan.service;
  const pause = (state: UpdateState, message: string, rollbackObstacle?: string) =>
    plan.changeService({
      updateStatus: { ...updateStatus, ...cause, state, message, rollbackObstacle },
    });
  if (updateStatus?.state === UpdateState.ROLLBACK_STARTED) {
    pause(UpdateState.ROLLBACK_PAUSED, `rollback paused ${text}`);
    return;
  }
  const rollsBack = mustRollBack || configOf(plan.service).failureAction === FailureAction.ROLLBACK;
  const obstacle = rollsBack ? rollbackObstacle(plan) : undefined;
  if (!rollsBack || obstacle) {
    pause(UpdateState.PAUSED, `update paused ${text}${obstacle ? `; ${obstacle}` : ''}`, obstacle);
    return;
  }
  plan.changeService({
    spec: previousSpec,
    specVersion: previousSpecVersion,
    previousSpec: undefined,
    previousSpecVersion: undefined,
    updateStatus: {
      ...newStatus(plan, UpdateState.ROLLBACK_STARTED, `update rolled back ${text}`),
      ...cause,
    },
  });
  // The slots are looked at again with the other spec.
  plan.wake(plan.view.now);
}

/** Why the previous spec cannot or may not run. */
function rollbackObstacle({ service, view }: Plan): string | undefined {
  const { previousSpec } = service;
  if (service.isRestart) return 'a restart has nothing to roll back';
  if (!previousSpec) return 'there is no previous spec';
  const removed = view.removedReferences(previousSpec);
  if (removed.length > 0) return `the previous spec uses the removed ${removed.join(', ')}`;
  const refusal = view.read((tx) => automaticRollbackRefusal(tx, service, previousSpec));
  return refusal && `the previous spec is refused: ${refusal.message}`;
}

export function complete(plan: Plan, slots: readonly Progress[]): void {
  const kept = slots.filter(({ dirty }) => dirty.some(isRunnable));
  const suffix =
    kept.length > 0 ? keptTasksText(kept.length, taskCause(kept, kept[0]?.created?.id).text) : '';
  const rollback = plan.service.updateStatus?.state === UpdateState.ROLLBACK_STARTED;
  const canary = failedCanary(plan.service);
  const updateStatus: UpdateStatus = {
    ...(plan.service.updateStatus as UpdateStatus),
    state: rollback ? UpdateState.ROLLBACK_COMPLETED : UpdateState.COMPLETED,
    message: `${rollback ? 'rollback' : 'update'} completed${suffix}${canary ? `: ${canary.message}` : ''}`,
    completedAt: new Date(plan.view.wallTime),
    ...(kept.length > 0 && { keptTasks: kept.length }),
  };
  plan.changeService({ updateStatus });
}

function newStatus({ logicalTime, view }: Plan, state: UpdateState, message: string): UpdateStatus {
  return { state, message, startedAt: new Date(view.wallTime), logicalTime };
}
