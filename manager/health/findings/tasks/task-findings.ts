import { ERROR_GRACE_MS, type ObjectRef } from '../../../../common/api/health/findings.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { stablePeriodMs } from '../../../model/health/stability.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { isCompletedTask } from '../../../model/services/completed.ts';
import { endedByItself, isRunnable, stateSince } from '../../../model/tasks/tasks.ts';
import { NOT_LISTENING_MS, STARTING_GRACE_MS } from '../../../model/thresholds.ts';
import type { Condition, Examination } from '../condition.ts';
import type { Context } from '../context.ts';
import {
  evidenceOf,
  isGlobalTask,
  listOf,
  slotName,
  stateName,
  taskRef,
  timestamp,
} from '../describe.ts';
import { leftDataProblems } from './left-data.ts';
import { explainPending } from './placement.ts';
import { servingProblems } from './serving-problems.ts';
import type { SlotProblem } from './slot-problem.ts';
import { endedProblem, slotProblem, slotsOf } from './slot-problems.ts';

/** Each explanation runs the scheduler's filters over all nodes. */
const EXPLAINED_GROUPS = 10;

/** One finding for each group of slots with the same problem. */
export function taskFindings(
  context: Context,
  object: ObjectRef,
  problems: readonly SlotProblem[],
): Condition[] {
  const groups = groupBy(problems, ({ kind, severity, text }) => `${kind} ${severity} ${text}`);
  let explained = 0;
  return [...groups.values()].map((group) => {
    const finding = groupFinding(context, object, group);
    if (finding.kind !== 'unschedulable' || explained++ >= EXPLAINED_GROUPS) return finding;
    const tasks = group.map(({ task }) => task);
    return { ...finding, ...explainPending(context, tasks, finding.summary) };
  });
}

function groupFinding(
  { tx }: Context,
  object: ObjectRef,
  group: readonly SlotProblem[],
): Condition {
  const latest = group.reduce((a, b) => (stateSince(b.task) > stateSince(a.task) ? b : a));
  const since = group.reduce((earliest, { since }) => Math.min(earliest, since), Infinity);
  const tasks = group.map(({ task }) => task).sort((a, b) => a.slot - b.slot);
  const names = listOf(tasks, (task) => slotName(tx, task));
  const nodeIds = [...new Set(tasks.flatMap(({ nodeId }) => nodeId || []))];
  const nodes = listOf(nodeIds, (id) => nodeName(tx, id));
  // The names of a global service's tasks include their nodes.
  const where = nodes && !isGlobalTask(tx, latest.task) ? ` on ${nodes}` : '';
  const { kind, severity, text, details, advice, remedies, culprit } = latest;
  return {
    kind,
    severity,
    object,
    since: timestamp(since),
    summary: `${names}${where} ${text}`,
    details,
    advice,
    ...(remedies && { remedies }),
    task: evidenceOf(tx, latest.task),
    ...(culprit && { culprit }),
    graceMs: graceMsOf(latest),
    downSlots: group.flatMap(({ downSlot }) => downSlot ?? []),
    isCrashLoop: group.some(({ isCrashLoop }) => isCrashLoop),
  };
}

function graceMsOf({ kind, severity }: SlotProblem): number {
  if (kind === 'not-listening' || kind === 'awaiting-port') return NOT_LISTENING_MS;
  return severity === 'error' ? ERROR_GRACE_MS : STARTING_GRACE_MS;
}

/** The slot's current task answers for the slot; an earlier one only for its own end. */
export function diagnoseTask(context: Context, task: Task): Examination {
  const { tx } = context;
  const object = taskRef(tx, task);
  const node = task.nodeId ? ` on ${nodeName(tx, task.nodeId)}` : '';
  const problem = taskProblem(context, task);
  const service = tx.get('service', task.serviceId);
  const faults = service ? servingProblems(context, service) : [];
  const problems = faults.filter((fault) => fault.task.id === task.id).concat(problem ?? []);
  const findings = taskFindings(context, object, problems);
  const slot =
    service && slotsOf(context, service).find((tasks) => tasks.some(({ id }) => id === task.id));
  return {
    object,
    status: `${stateName(task)}${node}`,
    ...(slot && { stableAfterMs: stablePeriodMs(service, slot) }),
    findings,
  };
}

function taskProblem(context: Context, task: Task): SlotProblem | undefined {
  const service = context.tx.get('service', task.serviceId);
  if (!service) return undefined;
  const slot = slotsOf(context, service).find((tasks) => tasks.some(({ id }) => id === task.id));
  const current = slot?.findLast(isRunnable) ?? slot?.at(-1);
  const problem = slot && current?.id === task.id && slotProblem(context, service, slot);
  if (problem) return problem;
  const leftData = leftDataProblems(context, service).find((one) => one.task.id === task.id);
  if (leftData) return leftData;
  if (isCompletedTask(task)) return undefined;
  if (endedByItself(task)) return endedProblem(service, task);
  if (isRunnable(task)) return undefined;
  return {
    kind: 'task-stopped',
    severity: 'info',
    task,
    since: stateSince(task),
    text: `was stopped: ${stopReason(context, task, service.specVersion?.index)}`,
    details: [],
    advice: '',
  };
}

function stopReason({ tx }: Context, task: Task, specVersion: number | undefined): string {
  if (task.canary && task.specVersion?.index !== specVersion) return 'its canary ended';
  if (task.desiredState === TaskState.REMOVE) return 'the service was scaled down or run again';
  if (task.specVersion?.index !== specVersion) return 'the service was updated';
  const node = nodeName(tx, task.nodeId);
  return `it was moved, or ${node} was drained, down or no longer eligible`;
}
