import { groupBy } from '../../../../common/base/group-by.ts';
import { plural } from '../../../../common/base/text.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import { SEED_CONFLICT_ADVICE } from '../../../../common/workloads/tasks/errors.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { isWithdrawnStep } from '../../../admission/stack/pre-start.ts';
import { failuresOf } from '../../../model/health/failures.ts';
import { acceptsTasks } from '../../../model/nodes/nodes.ts';
import { activeCanary } from '../../../model/services/canary.ts';
import { isCompletedSlot, isCompletedTask } from '../../../model/services/completed.ts';
import { isOld } from '../../../model/services/dirty.ts';
import { latestIteration } from '../../../model/services/jobs.ts';
import { slotKey } from '../../../model/services/slots.ts';
import { isGlobal, isJob } from '../../../model/specs/modes.ts';
import { operation } from '../../../model/specs/remedy-subject.ts';
import { isOwnFailure, reasonOf } from '../../../model/tasks/reason.ts';
import { isExhausted, restartOf } from '../../../model/tasks/restart-policy.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  iterationOf,
  stateOf,
  stateSince,
} from '../../../model/tasks/tasks.ts';
import type { Context } from '../context.ts';
import { serviceRef } from '../describe.ts';
import { activeRuns } from './cron-findings.ts';
import { failureCause, oomAdvice } from './failure-cause.ts';
import type { SlotProblem } from './slot-problem.ts';
import { noticeProblem } from './task-notices.ts';
import { startProblem, unplacedProblem } from './waiting-tasks.ts';

/**
 * The tasks of each slot, oldest first, without those of removed slots, finished job runs and
 * finished canaries. The slots of an active canary follow the stable ones with the same numbers.
 */
export function slotsOf({ tx }: Pick<Context, 'tx'>, service: Service): Task[][] {
  const latest = latestIteration(service);
  const iterations = service.cronStatus ? activeRuns(service) : [latest];
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter(({ desiredState }) => desiredState !== TaskState.REMOVE)
    .filter((task) => !isJob(service) || iterations.includes(iterationOf(task)));
  const canaryId = activeCanary(service)?.id;
  const versions = [
    tasks.filter((task) => !task.canary || (!canaryId && isRunnable(task))),
    tasks.filter(({ canary }) => canary && canary.id === canaryId),
  ];
  const slots = versions.flatMap((version) => [
    ...groupBy(version, (task) => `${iterationOf(task)} ${slotKey(service, task)}`).values(),
  ]);
  return slots.map((slot) => slot.sort(byAge));
}

export function isCanarySlot(slot: readonly Task[]): boolean {
  return slot.every(({ canary }) => canary);
}

export function slotProblem(
  context: Context,
  service: Service,
  slot: readonly Task[],
): SlotProblem | undefined {
  const current = slot.findLast(isRunnable);
  if (!current) return stoppedProblem(context, service, slot);
  if (isCompletedTask(current)) return undefined;
  const state = stateOf(current);
  if (state <= TaskState.PENDING && current.status?.err) return unplacedProblem(context, current);
  const notice = silentNodeProblem(context, current) ?? noticeProblem(context, slot, current);
  const failure = failureProblem(context, service, slot, current);
  if (!notice && state === TaskState.RUNNING && reasonOf(current) === TaskReason.UNHEALTHY) {
    return {
      ...endedProblem(service, current),
      severity: 'warning',
      since: current.meta?.updatedAt?.getTime() ?? 0,
      details: ['It gets no new connections, and is stopping.'],
      isCrashLoop: failure?.isCrashLoop === true,
    };
  }
  const own =
    (state < TaskState.RUNNING ? startProblem(context, current) : survivedOom(service, current)) ??
    seedConflict(current);
  if (failure?.kind !== 'task-lost' || !own) return notice ?? failure ?? own;
  // The loss of its predecessor does not explain what the replacement waits for.
  return notice ?? { ...own, details: [...own.details, `The previous task ${failure.text}.`] };
}

/** The failure of one task, whatever has become of its slot. */
export function endedProblem(service: Service, task: Task): SlotProblem {
  const cause = failureCause(task, service);
  return { ...cause, severity: 'error', task, since: stateSince(task) };
}

function silentNodeProblem({ tx }: Context, task: Task): SlotProblem | undefined {
  const status = tx.get('node', task.nodeId)?.status;
  if (!status || status.state === NodeState.READY) return undefined;
  return {
    kind: 'task-state-unknown',
    severity: 'warning',
    task,
    since: status.since?.getTime() ?? 0,
    text: 'may not be running: the node is not connected',
    details: [],
    advice:
      'Tasks are replaced once their node is marked down, except that those with pinned data wait for it.',
  };
}

function failureProblem(
  { now }: Context,
  service: Service,
  slot: readonly Task[],
  current: Task,
): SlotProblem | undefined {
  const { tasks, isCrashLoop, isUp } = failuresOf(slot, current, now);
  const [first, last] = [tasks[0], tasks.at(-1)];
  if (!first || !last) return undefined;
  // A reboot in a crash loop is not its cause.
  const quoted = (isCrashLoop && tasks.findLast(isOwnFailure)) || last;
  const problem = { ...endedProblem(service, quoted), since: stateSince(first) };
  // The task history is pruned, so the store may not have the first failure.
  const count = `${first === slot[0] ? 'at least ' : ''}${tasks.length}`;
  return {
    ...problem,
    isCrashLoop,
    kind: isCrashLoop && problem.kind === 'task-failed' ? 'crash-loop' : problem.kind,
    severity: severityOf(problem, isUp),
    details: [
      ...problem.details,
      ...(isCrashLoop ? [`${count} failures in a row, and restarts continue`] : []),
      ...(isUp ? ['The replacement is running.'] : []),
    ],
  };
}

/** A reboot that the slot has got over leaves nothing to mend. */
function severityOf({ kind }: SlotProblem, isUp: boolean): SlotProblem['severity'] {
  if (kind === 'task-lost') return isUp ? 'info' : 'warning';
  return isUp ? 'warning' : 'error';
}

function seedConflict(task: Task): SlotProblem | undefined {
  if (reasonOf(task) !== TaskReason.SEED_CONFLICT) return undefined;
  return {
    kind: 'seed-conflict',
    severity: 'warning',
    task,
    since: stateSince(task),
    text: "started without a change to the project's files",
    details: [task.status?.message ?? ''],
    advice: SEED_CONFLICT_ADVICE,
  };
}

/** The OOM killer chose a child process, and the container kept running. */
function survivedOom(service: Service, task: Task): SlotProblem | undefined {
  if (reasonOf(task) !== TaskReason.OOM_KILLED) return undefined;
  return {
    kind: 'oom-killed',
    severity: 'warning',
    task,
    since: stateSince(task),
    text: 'lost a process to the OOM killer and kept running',
    details: [task.status?.message ?? ''],
    ...oomAdvice(task, service),
  };
}

/** A slot in which the restart policy allows no further task. */
function stoppedProblem(
  { tx }: Context,
  service: Service,
  slot: readonly Task[],
): SlotProblem | undefined {
  const task = slot.at(-1);
  if (!task || !isExhausted(slot)) return undefined;
  if (isJob(service) && isCompletedTask(task)) return undefined;
  const node = tx.get('node', task.nodeId);
  if (isGlobal(service) && !(node && acceptsTasks(service, node))) return undefined;
  const problem = endedByItself(task)
    ? endedProblem(service, task)
    : { task, since: stateSince(task), text: 'stopped', details: [], advice: '' };
  const { maxAttempts } = restartOf(task.spec?.restart);
  const isIntended = isCompletedSlot(slot);
  const isCounted =
    !isIntended && maxAttempts > 0 && slot.filter(isOwnFailure).length > maxAttempts;
  const policy = isCounted
    ? `the limit of ${plural(maxAttempts, 'restart')} is reached`
    : 'the restart condition allows no restart';
  const again = isJob(service)
    ? command('run-job', serviceRef(service).name)
    : operation('restart', service);
  if (isWithdrawnStep(tx, service)) {
    const text = `${problem.text}; the stack no longer has this version of the step`;
    return {
      ...problem,
      kind: 'task-stopped',
      severity: 'info',
      text,
      advice: '',
      remedies: undefined,
    };
  }
  if (isJob(service) && !service.cronStatus && isOld(tx, service, task)) {
    return {
      kind: 'task-stopped',
      severity: 'info',
      task,
      since: stateSince(task),
      text: 'failed with a spec that has been rolled back',
      details: [],
      ...advise`To run the current spec: ${again}.`,
    };
  }
  const retry = service.stackStamp?.preStartOf
    ? 'The next deploy of the stack runs this step again.'
    : advise`To run it again: ${again}.`;
  return {
    ...problem,
    kind: isJob(service) ? 'job-failed' : 'restarts-exhausted',
    severity: 'error',
    text: `${problem.text}; ${policy}`,
    remedies: undefined,
    ...sentences(!isIntended && problem, retry),
    ...(isIntended && { kind: 'task-stopped', severity: 'info' }),
  };
}
