import type { ObjectRef, TaskEvidence } from '../../../common/api/health/findings.ts';
import { capitalize, truncatedList } from '../../../common/base/text.ts';
import type { Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { sidecarOf } from '../../model/tasks/reason.ts';
import { hasEnded, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

const NAMES_SHOWN = 3;

export const SWARM: ObjectRef = { type: 'swarm', id: '', name: '' };

export function serviceRef({ id, spec }: Service): ObjectRef {
  return { type: 'service', id, name: spec?.annotations?.name || id };
}

export function nodeRef({ id, description }: Node): ObjectRef {
  return { type: 'node', id, name: description?.hostname || id };
}

export function taskRef(tx: ReadTx, task: Task): ObjectRef {
  return { type: 'task', id: task.id, name: slotName(tx, task) };
}

/** `web.2`, or `agent.HOSTNAME` for a global service. */
export function slotName(tx: ReadTx, task: Task): string {
  const service = tx.get('service', task.serviceId);
  const slot = isGlobalTask(tx, task) ? nodeName(tx, task.nodeId) : task.slot;
  return `${task.serviceAnnotations?.name || service?.spec?.annotations?.name || 'task'}.${slot}`;
}

export function isGlobalTask(tx: ReadTx, { serviceId }: Task): boolean {
  const service = tx.get('service', serviceId);
  return service !== undefined && isGlobal(service);
}

export function evidenceOf(tx: ReadTx, task: Task): TaskEvidence {
  const { err, container } = task.status ?? {};
  return {
    id: task.id,
    name: slotName(tx, task),
    ...(task.nodeId && { node: nodeName(tx, task.nodeId) }),
    ...(err && { error: err }),
    ...(err && sidecarOf(task) && { sidecar: sidecarOf(task) }),
    ...(container?.containerId && { containerId: container.containerId }),
    ...(container && hasEnded(task) && { exitCode: container.exitCode }),
  };
}

export function stateName(task: Task): string {
  return TaskState[stateOf(task)].toLowerCase();
}

/** `a, b, c and 7 more`. Only the names that are shown are computed. */
export function listOf<T>(items: readonly T[], nameOf: (item: T) => string): string {
  return truncatedList(items.slice(0, NAMES_SHOWN).map(nameOf), NAMES_SHOWN, items.length);
}

/** Undefined for 0, which stands for an unknown time. */
export function timestamp(ms: number | undefined): string | undefined {
  return ms ? new Date(ms).toISOString() : undefined;
}

/** Splits a message of the form `problem: remedy`, and makes the remedy a sentence. */
export function splitRemedy(message: string): { problem: string; advice: string } {
  const at = message.lastIndexOf(': ');
  if (at < 0) return { problem: message, advice: '' };
  const remedy = message.slice(at + 2);
  const advice = `${capitalize(remedy)}.`;
  return { problem: message.slice(0, at), advice };
}
