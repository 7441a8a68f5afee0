import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import { changedStatus } from '../../model/task-status.ts';
import type { WriteTx } from '../../store/types.ts';
import { advanced, isSameRollout } from '../releases/apply.ts';
import type { Action } from './plan.ts';

/** Carries out one action of a plan, unless what it was decided upon is not so any more. */
export function applyAction(tx: WriteTx, action: Action): void {
  if (action.kind === 'service') changeService(tx, action);
  else if (action.kind !== 'create') changeTask(tx, action);
  else if (tx.get('service', action.task.serviceId)) tx.create('task', action.task);
}

function changeTask(tx: WriteTx, action: Extract<Action, { taskId: string }>): void {
  const task = tx.get('task', action.taskId);
  if (!task) return;
  switch (action.kind) {
    case 'desire':
      if (task.desiredState >= action.state) return;
      // Nothing that was told to end is started.
      if (action.state <= TaskState.COMPLETE && task.desiredState !== TaskState.READY) return;
      tx.update('task', { ...task, desiredState: action.state });
      break;
    case 'stop':
      if (task.desiredState <= TaskState.SHUTDOWN)
        tx.update('task', { ...task, desiredState: TaskState.SHUTDOWN, wasStopped: true });
      break;
    case 'unplan':
      if (task.plannedMove) tx.update('task', { ...task, plannedMove: undefined });
      break;
    case 'extend':
      tx.update('task', { ...task, listenWait: action.listenWait });
      break;
    case 'promote':
      if (task.prepared) tx.update('task', { ...task, prepared: undefined });
      break;
    case 'mark':
      if (task.canary) tx.update('task', { ...task, canary: action.mark });
      break;
    case 'wait': {
      if (task.status?.state !== TaskState.READY) return;
      const { message, service: subject } = action;
      const status = changedStatus(task.status, {
        message,
        reason: TaskReason.AWAITING_DEPENDENCY,
        subject,
      });
      tx.update('task', { ...task, status });
      break;
    }
    case 'remove':
      tx.remove('task', action.taskId);
      break;
  }
}

function changeService(tx: WriteTx, { base, event, at }: Action & { kind: 'service' }): void {
  const service = tx.get('service', base.id);
  if (service && isSameRollout(service, base))
    tx.update('service', advanced(tx, service, at, event));
}
