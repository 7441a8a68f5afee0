import { ERROR_GRACE_MS, type Finding } from '../../../../common/api/health/findings.ts';
import { plural } from '../../../../common/base/text.ts';
import { type Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { KINDS } from '../../../model/health/kinds.ts';
import { stablePeriodMs } from '../../../model/health/stability.ts';
import { acceptsTasks } from '../../../model/nodes/nodes.ts';
import { isSleeping } from '../../../model/services/autoscale.ts';
import { stableVersionOf } from '../../../model/services/canary.ts';
import { isCompletedSlot } from '../../../model/services/completed.ts';
import { isOld } from '../../../model/services/dirty.ts';
import { slotKey } from '../../../model/services/slots.ts';
import { exposureOf, type Serving, servingOf, startAdvice } from '../../../model/serving.ts';
import { isGlobal, isJob, replicasOf } from '../../../model/specs/modes.ts';
import { isRunnable, isRunning, stateOf } from '../../../model/tasks/tasks.ts';
import { isFrozen, slotCount } from '../../../store/encoding/footprint.ts';
import type { ReadTx } from '../../../store/types.ts';
import type { Condition, Examination } from '../condition.ts';
import type { Context } from '../context.ts';
import { serviceBackupFindings } from '../data/backup-findings.ts';
import { serviceCopyFindings } from '../data/copy-findings.ts';
import { isIdle, nextStartFinding } from '../data/idle-data.ts';
import { serviceStandbyFindings } from '../data/standby-findings.ts';
import { moveFindings } from '../data/volume-findings.ts';
import { serviceRef, timestamp } from '../describe.ts';
import { routeFindings } from '../routes/route-findings.ts';
import { cronFindings, cronStatusOf } from '../tasks/cron-findings.ts';
import { leftDataProblems } from '../tasks/left-data.ts';
import { explainPending } from '../tasks/placement.ts';
import { servingProblems } from '../tasks/serving-problems.ts';
import type { SlotProblem } from '../tasks/slot-problem.ts';
import { isCanarySlot, slotProblem, slotsOf } from '../tasks/slot-problems.ts';
import { taskFindings } from '../tasks/task-findings.ts';
import { requestsCutFinding } from '../tasks/task-notices.ts';
import { waitingRun } from '../tasks/waiting-runs.ts';
import { autoscaleFinding, frozenFinding } from './autoscale-findings.ts';
import { canaryFinding } from './canary-findings.ts';
import { servesClients, updateFinding } from './update-findings.ts';

type Slots = readonly (readonly Task[])[];

export function diagnoseService(context: Context, service: Service): Examination {
  const { findings, ...workload } = diagnoseWorkload(context, service);
  const { serving } = workload;
  const withServing = (ofData: readonly Finding[]) =>
    serving === undefined ? ofData : ofData.map((one) => ({ ...one, serving }));
  const tasks = slotsOf(context, service)
    .flat()
    .filter((task) => isRunnable(task) || task.specVersion?.index === service.specVersion?.index);
  return {
    ...workload,
    stableAfterMs: stablePeriodMs(service, tasks),
    findings: [
      // First, since the other remedies for a lost volume give its data up.
      ...withServing(serviceStandbyFindings(context, service)),
      ...withServing(serviceCopyFindings(context, service)),
      ...findings,
      ...withServing(serviceBackupFindings(context, service)),
    ],
  };
}

/** A service's tasks and routes. The copies of its volumes are the subjects of their own alerts. */
export function diagnoseWorkload(context: Context, service: Service): Examination {
  const serving = servingOf(context.tx, service);
  const { status, findings } = diagnoseTasks(context, service, serving);
  const ofRoutes = routeFindings(context, service, serving);
  const serves = ofRoutes.some((one) => one.serving === false)
    ? false
    : servesClients(context, service, serving);
  const verdict = serves === undefined ? {} : { serving: serves };
  const namesPort = findings.some(
    ({ kind, severity }) => kind === 'not-listening' && severity === 'error',
  );
  const all = [
    ...findings,
    ...ofRoutes
      .filter(({ kind }) => !namesPort || kind !== 'route-not-ready')
      // Entry nodes and hosts have alerts of their own.
      .map((one) => ({
        ...one,
        isMuted: KINDS[one.kind].culprit === 'platform',
        stopsService: one.serving === false,
      })),
  ];
  return {
    object: serviceRef(service),
    status,
    ...verdict,
    findings: all.map((one) => ({ ...one, ...verdict })),
  };
}

/** A service's findings, without those of its routes. */
export function diagnoseTasks(
  context: Context,
  service: Service,
  serving: Serving,
): Pick<Examination, 'status' | 'findings'> {
  const object = serviceRef(service);
  const slots = slotsOf(context, service);
  const ofData = (isIdle(context.tx, service) && nextStartFinding(context, service)) || [];
  const ofCanary = canaryFinding(context, service) ?? [];
  if (service.stopped) {
    const failed = [ofCanary].flat().filter(({ kind }) => kind === 'canary-failed');
    return { status: 'stopped', findings: [ofData, stoppedFinding(service), failed].flat() };
  }
  // The result of a one-off job concerns only its caller.
  if (service.oneOff) return { status: statusOf(context, service, slots), findings: [] };
  const problems = slots.flatMap((slot) => {
    const problem = slotProblem(context, service, slot);
    if (!problem) return [];
    const isUp = isCanarySlot(slot) || slot.some((task) => isRunnable(task) && isRunning(task));
    const downSlot =
      isUp || problem.kind === 'task-stopped' ? {} : { downSlot: slotKey(service, problem.task) };
    // The failures of a canary's tasks fail the canary.
    const isCrashLoop = problem.isCrashLoop === true && !isCanarySlot(slot);
    return { ...besidePredecessor(problem, slot, serving), ...downSlot, isCrashLoop };
  });
  // While no task answers, the outage is the problem, and not the number of replicas.
  const faults = servingProblems(context, service, serving).map((fault) =>
    serving.serves && !serving.tasks.has(fault.task) && !fault.task.canary
      ? { ...fault, downSlot: slotKey(service, fault.task) }
      : fault,
  );
  const findings = [
    ofCanary,
    updateFinding(context, service, serving) ?? [],
    autoscaleFinding(service) ?? frozenFinding(context.tx, service) ?? [],
    missingTasksFinding(context, service, slots) ?? [],
    noReplicasFinding(service) ?? [],
    [problems, faults]
      .flatMap((some) => taskFindings(context, object, some))
      .map((one) => ({ ...one, stopsService: serving.serves === false })),
    taskFindings(context, object, leftDataProblems(context, service)),
    ofData,
    moveFindings(context, service),
    cronFindings(context, service),
    requestsCutFinding(context, service) ?? [],
  ].flat();
  return { status: statusOf(context, service, slots), findings };
}

/** A new task's failure is no outage while the task that it is to replace answers. */
function besidePredecessor(
  problem: SlotProblem,
  slot: readonly Task[],
  { tasks }: Serving,
): SlotProblem {
  // A wait for data needs a person's decision.
  if (problem.severity !== 'error' || problem.kind === 'volume-unavailable') return problem;
  if (isCanarySlot(slot) && tasks.size > 0) {
    const details = [...problem.details, 'This is a task of the canary.'];
    return { ...problem, severity: 'warning', details };
  }
  if (!slot.slice(0, slot.indexOf(problem.task)).some((task) => tasks.has(task))) return problem;
  const details = [...problem.details, 'The previous task still serves.'];
  return { ...problem, severity: 'warning', details };
}

function stoppedFinding(service: Service): Finding {
  return {
    kind: 'stopped',
    severity: 'info',
    object: serviceRef(service),
    summary: 'the service is stopped',
    details: [],
    ...startAdvice(service),
  };
}

function noReplicasFinding(service: Service): Finding | undefined {
  const exposure = exposureOf(service);
  if (replicasOf(service.spec) !== 0 || !exposure || isSleeping(service)) return undefined;
  const object = serviceRef(service);
  return {
    kind: 'no-replicas',
    severity: 'info',
    object,
    summary: `the service is scaled to 0, so nothing answers on its ${exposure}`,
    details: [],
    ...startAdvice(service),
  };
}

/** Whether `diagnoseService` may read `Context.nodes`. */
export function needsNodes(tx: ReadTx, service: Service): boolean {
  const tasks = tx.find('task', { serviceId: service.id });
  return isGlobal(service) || tasks.some((task) => stateOf(task) === TaskState.PENDING);
}

function statusOf(context: Context, service: Service, slots: Slots): string {
  if (service.cronStatus) return cronStatusOf(service, waitingRun(context, service)?.number);
  if (isSleeping(service)) return 'sleeping';
  const stable = slots.filter((slot) => !isCanarySlot(slot));
  const count = (state: TaskState) =>
    stable.filter((slot) => slot.some((task) => isRunnable(task) && stateOf(task) === state))
      .length;
  const running = count(TaskState.RUNNING);
  const wanted = wantedTasks(service, slots);
  if (isJob(service))
    return `${count(TaskState.COMPLETE)}/${wanted} tasks completed, ${running} running`;
  const completed = stable.filter(isCompletedSlot).length;
  if (completed === 0) return `${running}/${wanted} tasks running`;
  return `${completed}/${wanted + (isGlobal(service) ? completed : 0)} tasks completed, ${running} running`;
}

export function wantedTasks(service: Service, slots: Slots): number {
  const count = slotCount(stableVersionOf(service).spec);
  if (count !== undefined) return count;
  return isJob(service) ? slots.length : slots.filter((slot) => slot.some(isRunnable)).length;
}

/** Tasks that the orchestrator does not create, so that no slot can report them. */
function missingTasksFinding(
  context: Context,
  service: Service,
  slots: Slots,
): Condition | undefined {
  const { tx } = context;
  const { spec } = service;
  const since = timestamp(service.meta?.updatedAt?.getTime());
  const base = {
    severity: 'error',
    object: serviceRef(service),
    since,
    graceMs: ERROR_GRACE_MS,
    stopsService: true,
  } as const;
  if (isGlobal(service)) {
    const isDone = (slot: readonly Task[]) =>
      isCompletedSlot(slot) && !isOld(tx, service, slot.at(-1) as Task);
    if (slots.some((slot) => slot.some(isRunnable) || isDone(slot))) return undefined;
    if ([...tx.all('node')].some((node) => acceptsTasks(service, node))) return undefined;
    const task = { ...Task.fromPartial({ serviceId: service.id }), spec: spec?.task };
    const summary = 'no node is eligible for this global service';
    return { ...base, kind: 'no-eligible-node', ...explainPending(context, [task], summary) };
  }
  const missing = wantedTasks(service, slots) - slots.length;
  if (missing <= 0 || !spec || !isFrozen(tx, spec)) return undefined;
  return {
    ...base,
    kind: 'over-limit',
    summary: `${plural(missing, 'task')} cannot be created: the service is over a limit`,
    details: [],
    advice: '"swarmctl info" names the limit. Scale the service down, or reduce its spec.',
  };
}
