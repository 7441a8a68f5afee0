import { forbidden, invalid, type SwarmError } from '../../../../common/base/errors.ts';
import type { TaskStatusUpdate } from '../../../../proto/gen/swarm/dispatcher.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState, TaskStatus } from '../../../../proto/gen/swarm/types.ts';
import { publicTaskError } from '../../../model/tasks/task-error.ts';

/** What an agent may see of a task; the other states are for managers to give. */
const OBSERVED = new Set([
  TaskState.ASSIGNED,
  TaskState.ACCEPTED,
  TaskState.PREPARING,
  TaskState.READY,
  TaskState.STARTING,
  TaskState.RUNNING,
  TaskState.COMPLETE,
  TaskState.SHUTDOWN,
  TaskState.FAILED,
  TaskState.REJECTED,
]);
/** Characters of a text for people. */
const TEXT_MAX = 4_096;
/** Of all else, which is a container's id and some ports. */
const BYTES_MAX = 32 * 1024;

/**
 * What a node reported of a task, as it may be stored: in one transaction with the reports of others,
 * none of which may fail for it. Long texts are cut. Throws SWM_INVALID_ARGUMENT for what no agent says.
 */
export function reportedStatus(
  { taskId, status }: TaskStatusUpdate,
  task: Task,
): TaskStatus | undefined {
  if (!status) return undefined;
  if (!OBSERVED.has(status.state)) {
    throw unusable(taskId, `its state is ${TaskState[status.state] ?? status.state}`);
  }
  const { timestamp } = status;
  if (timestamp && Number.isNaN(timestamp.getTime()))
    throw unusable(taskId, 'its timestamp is invalid');
  const { container, portStatus, sidecar } = status;
  const isShort =
    (container?.containerId.length ?? 0) <= 100 &&
    !portStatus &&
    !sidecar &&
    !container?.listening &&
    !container?.anyPort &&
    !container?.partialPort &&
    !container?.ephemeralVolume &&
    !container?.sidecars;
  if (!isShort && sizeOf({ container, portStatus, sidecar }) > BYTES_MAX) {
    throw unusable(taskId, `it exceeds ${BYTES_MAX} bytes`);
  }
  // A subject is quoted in advice, so a node may name only a container.
  const { subject = '', ...rest } = status;
  const reported = /^[0-9a-f]{12}$/.test(subject) ? status : rest;
  const short = { ...reported, message: cut(status.message), err: cut(status.err) };
  return { ...short, err: publicTaskError({ ...task, status: short }) };
}

function sizeOf(facts: Partial<TaskStatus>): number {
  return TaskStatus.encode(TaskStatus.create(facts)).finish().length;
}

function cut(text: string): string {
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}…`;
}

function unusable(taskId: string, reason: string): SwarmError {
  return invalid(`the status of task ${taskId.slice(0, 64)} is invalid: ${reason}`);
}

/** Throws SWM_PERMISSION_DENIED for a task of another node. */
export function refuseForeign(task: Task | undefined, nodeId: string): void {
  if (!task || task.nodeId === nodeId) return;
  throw forbidden(
    `node ${nodeId} reported on task ${task.id}, which belongs to node ${task.nodeId}`,
  );
}
