import {
  isOomKill,
  isSeedConflict,
  SEED_CONFLICT_ADVICE,
  splitSidecarText,
} from '../../common/docker/task-errors.ts';
import { groupBy } from '../../common/group-by.ts';
import { plural } from '../../common/text.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../proto/gen/swarm/types.ts';
import { activeCanary } from '../model/canary.ts';
import { latestIteration } from '../model/jobs.ts';
import { isGlobal, isJob } from '../model/modes.ts';
import { acceptsTasks } from '../model/nodes.ts';
import { isExhausted, restartOf } from '../model/restart-policy.ts';
import { slotKey } from '../model/slots.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  iterationOf,
  stateOf,
  stateSince,
} from '../model/tasks.ts';
import type { Context } from './context.ts';
import { activeRuns } from './cron-findings.ts';
import { createdAt, serviceRef } from './describe.ts';
import { failureCause, oomAdvice, sidecarOomAdvice } from './failure-cause.ts';
import type { SlotProblem } from './slot-problem.ts';
import { noticeProblem } from './task-notices.ts';
import { startProblem, unplacedProblem } from './waiting-tasks.ts';

/** A task that has run for this long ends a crash loop. */
const STABLE_MS = 10 * 60_000;
/** The least that a task must run before its slot counts as recovering. */
const RECOVERING_MS = 30_000;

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
  if (isJob(service) && stateOf(current) === TaskState.COMPLETE) return undefined;
  const state = stateOf(current);
  if (state <= TaskState.PENDING && current.status?.err) return unplacedProblem(context, current);
  return (
    silentNodeProblem(context, current) ??
    noticeProblem(context, slot, current) ??
    failureProblem(context, service, slot, current) ??
    (state < TaskState.RUNNING ? startProblem(context, current) : survivedOom(service, current)) ??
    seedConflict(current)
  );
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
    advice: 'Tasks are replaced once their node is marked down.',
  };
}

function failureProblem(
  { now }: Context,
  service: Service,
  slot: readonly Task[],
  current: Task,
): SlotProblem | undefined {
  const failures = consecutiveFailures(slot, current);
  const [first, last] = [failures[0], failures.at(-1)];
  if (!first || !last) return undefined;
  const isRunning = stateOf(current) === TaskState.RUNNING;
  // A start in the future was dated by a clock that has been corrected since.
  const uptime = isRunning ? Math.abs(now - stateSince(current)) : 0;
  if (uptime >= STABLE_MS) return undefined;
  const problem = { ...endedProblem(service, last), since: stateSince(first) };
  const isLoop = failures.length > 1;
  // A crashing task also runs for a while, so a replacement must outlive its predecessor.
  const isRecovering = isRunning && (!isLoop || uptime > Math.max(RECOVERING_MS, lifetime(last)));
  if (isRecovering) {
    const details = [...problem.details, 'The replacement is running.'];
    return { ...problem, severity: 'warning', details };
  }
  if (!isLoop) return problem;
  // The task history is pruned, so the store may not have the first failure.
  const count = `${first === slot[0] ? 'at least ' : ''}${failures.length}`;
  return {
    ...problem,
    isCrashLoop: true,
    kind: problem.kind === 'task-failed' ? 'crash-loop' : problem.kind,
    details: [...problem.details, `${count} failures in a row, and restarts continue`],
  };
}

/** The failures that led up to `current`, with its spec, oldest first. */
function consecutiveFailures(slot: readonly Task[], current: Task): Task[] {
  const failures: Task[] = [];
  for (const task of slot.slice(0, slot.indexOf(current) + 1).reverse()) {
    if (task === current && !endedByItself(task)) continue;
    if (!endedByItself(task) || task.specVersion?.index !== current.specVersion?.index) break;
    failures.unshift(task);
    if (lifetime(task) >= STABLE_MS) break;
  }
  return failures;
}

function lifetime(task: Task): number {
  return stateSince(task) - createdAt(task);
}

function seedConflict(task: Task): SlotProblem | undefined {
  const message = task.status?.message ?? '';
  if (!isSeedConflict(message)) return undefined;
  return {
    kind: 'seed-conflict',
    severity: 'warning',
    task,
    since: stateSince(task),
    text: "started without a change to the project's files",
    details: [message],
    advice: SEED_CONFLICT_ADVICE,
  };
}

/** The OOM killer chose a child process, and the container kept running. */
function survivedOom(service: Service, task: Task): SlotProblem | undefined {
  const message = task.status?.message ?? '';
  const { sidecar, text } = splitSidecarText(message);
  if (!isOomKill(text)) return undefined;
  return {
    kind: 'oom-killed',
    severity: 'warning',
    task,
    since: stateSince(task),
    text: 'lost a process to the OOM killer and kept running',
    details: [message],
    advice: sidecar ? sidecarOomAdvice(sidecar) : oomAdvice(task, serviceRef(service).name),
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
  const state = stateOf(task);
  if (isJob(service) && state === TaskState.COMPLETE) return undefined;
  const node = tx.get('node', task.nodeId);
  if (isGlobal(service) && !(node && acceptsTasks(service, node))) return undefined;
  const problem = endedByItself(task)
    ? endedProblem(service, task)
    : { task, since: stateSince(task), text: 'stopped', details: [], advice: '' };
  const { maxAttempts } = restartOf(task.spec?.restart);
  const isCounted = maxAttempts > 0 && slot.filter(endedByItself).length > maxAttempts;
  const policy = isCounted
    ? `the limit of ${plural(maxAttempts, 'restart')} is reached`
    : 'the restart condition allows no restart';
  const command = service.cronStatus ? 'job run' : 'service update --force';
  const retry = service.stackStamp?.preStartOf
    ? 'The next deploy of the stack runs this step again.'
    : `To run it again: "swarmctl ${command} ${serviceRef(service).name}".`;
  const isIntended = state === TaskState.COMPLETE && !isCounted;
  return {
    ...problem,
    kind: isJob(service) ? 'job-failed' : 'restarts-exhausted',
    severity: 'error',
    text: `${problem.text}; ${policy}`,
    advice: `${problem.advice} ${retry}`.trim(),
    ...(isIntended && { kind: 'task-stopped', severity: 'info', advice: retry }),
  };
}
