// Which alert conditions hold for an object right now. Hold-down times are applied by `HoldDown`.

import type { AlertKind, AlertSubject } from '../../common/alerts.ts';
import { shellWord } from '../../common/text.ts';
import {
  type Node,
  JobRun_State as RunState,
  type Service,
} from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { type Stack, Stack_State as StackState } from '../../proto/gen/swarm/stacks.ts';
import {
  NodeRole,
  NodeState,
  UpdateStatus_UpdateState as UpdateState,
} from '../../proto/gen/swarm/types.ts';
import { runsOf } from '../cron/advance.ts';
import { targetBackupProblems } from '../data/backups/problems.ts';
import { backedUpVolumes } from '../findings/backup-findings.ts';
import type { Context } from '../findings/context.ts';
import { volumesWithCopies } from '../findings/copy-findings.ts';
import { cronFindings } from '../findings/cron-findings.ts';
import { nodeRef, serviceRef, slotName } from '../findings/describe.ts';
import { leftDataProblems } from '../findings/left-data.ts';
import { servingProblems } from '../findings/serving-problems.ts';
import type { SlotProblem } from '../findings/slot-problem.ts';
import { isCanarySlot, slotProblem, slotsOf } from '../findings/slot-problems.ts';
import { updateFinding } from '../findings/update-findings.ts';
import { waitingRun } from '../findings/waiting-runs.ts';
import { stableVersionOf } from '../model/canary.ts';
import { jobOutcome } from '../model/jobs.ts';
import { isJob, replicasOf } from '../model/modes.ts';
import { isDown } from '../model/nodes.ts';
import { routedHosts } from '../model/routes/hosts.ts';
import { exposureOf, NOT_LISTENING_MS, servingOf } from '../model/serving.ts';
import { slotKey } from '../model/slots.ts';
import { nameOf } from '../model/specs.ts';
import { isRunnable, isRunning } from '../model/tasks.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';
import { backupConditions } from './backup-conditions.ts';
import {
  after,
  type Condition,
  type Found,
  type IsFiring,
  NOT_SERVING_MS,
  SLOT_STARTING_MS,
} from './condition.ts';
import { dataUnavailable } from './idle-data-conditions.ts';
import { canaryFailed, isRolledBackByCanary, scaleLimited } from './policy-conditions.ts';
import { certificateConditions, entryNodeFailed, routeNotServing } from './route-conditions.ts';
import { volumeConditions, volumeOfSubject, volumeSubjectId } from './volume-conditions.ts';

export type Target = Pick<AlertSubject, 'type' | 'id'>;

const NODE_DOWN_MS = 30_000;
const DISK_MS = 60_000;
const CRASH_LOOP_MS = 60_000;
/** Covers the reports of both nodes after a move or a recovery. */
const DATA_LEFT_MS = 10_000;
const SLOT_FAILED_MS = 2 * 60_000;
/** A rollback can complete between two evaluations, so its failed update counts for this long. */
const ROLLED_BACK_MS = 60_000;

/** How long a condition must be gone before its alert ends. */
export const CLEAR_MS: Readonly<Record<AlertKind, number>> = {
  'not-serving': 30_000,
  'crash-loop': 60_000,
  'below-replicas': 60_000,
  'update-failed': 0,
  'deploy-failed': 0,
  'canary-failed': 0,
  'autoscale-at-max': 60_000,
  'autoscale-blocked': 60_000,
  'job-failed': 0,
  'job-blocked': 0,
  'data-left-behind': 0,
  'data-unavailable': 30_000,
  'standby-overdue': 0,
  'standby-failed': 30_000,
  'standby-promotable': 30_000,
  'volume-emptied': 30_000,
  'volume-diverged': 30_000,
  'backup-failed': 0,
  'backup-missed': 0,
  'backup-prune-failed': 0,
  'backup-target-missing': 0,
  'backup-verify-failed': 0,
  'restore-failed': 0,
  'certificate-failed': 0,
  'certificate-expiring': 0,
  'entry-node-failed': 30_000,
  'quorum-lost': 0,
  'store-unwritable': 30_000,
  'mtu-black-hole': 60_000,
  'disk-unwritable': 30_000,
  'node-down': 30_000,
  'disk-nearly-full': 60_000,
};

export function allTargets(tx: ReadTx): Target[] {
  const stored = (['node', 'stack', 'service'] as const).flatMap((type) =>
    Array.from(tx.all(type), ({ id }) => ({ type, id })),
  );
  const volumes = [...new Set([...backedUpVolumes(tx), ...volumesWithCopies(tx)])].map((id) => ({
    type: 'volume' as const,
    id: volumeSubjectId(id),
  }));
  return [
    ...stored,
    ...volumes,
    ...Array.from(tx.all('backupTarget'), ({ id }) => ({ type: 'target' as const, id })),
    ...Array.from(routedHosts(tx), (id) => ({ type: 'host' as const, id })),
  ];
}

export function conditionsOf(
  tx: ReadTx,
  { type, id }: Target,
  now: number,
  isFiring: IsFiring,
): Condition[] {
  const about = (name: string, advice: string, found: readonly (Found | undefined)[]) =>
    found.flatMap((each) => (each ? { advice, ...each, object: { type, id, name } } : []));
  const why = (name: string) => `Run "swarmctl why ${name}".`;
  if (type === 'host')
    return about(
      id,
      why(`--type host ${shellWord(id)}`),
      certificateConditions(tx, id, now, isFiring),
    );
  if (type === 'volume') {
    const name = volumeOfSubject(id);
    return about(name, 'Run "swarmctl why".', volumeConditions(tx, name, now));
  }
  if (type === 'target') {
    const target = tx.get('backupTarget', id);
    return target
      ? about(nameOf(target.spec), '', backupConditions(targetBackupProblems(tx, target), now))
      : [];
  }
  if (type === 'node') {
    const node = tx.get(type, id);
    if (!node) return [];
    const { name } = nodeRef(node);
    return about(name, why(name), [
      nodeDown(node, isFiring),
      diskNearlyFull(node),
      entryNodeFailed(tx, node),
    ]);
  }
  if (type === 'stack') {
    const stack = tx.get(type, id);
    if (!stack) return [];
    const name = stack.spec?.annotations?.name ?? id;
    return about(name, `Run "swarmctl stack history ${name}".`, [deployFailed(stack, isFiring)]);
  }
  const service = tx.get(type, id);
  if (!service || service.oneOff) return [];
  const { name } = serviceRef(service);
  const ofData = dataUnavailable(tx, service, isFiring);
  // If a stop resolved this alert, the next start would raise it again.
  if (service.stopped) return about(name, why(name), [canaryFailed(service, now), ofData]);
  // Only the explanations of `swarmctl why` need the nodes' load and the Raft members.
  const context: Context = { tx, now, nodes: new Map(), raft: { hasLeader: true, members: [] } };
  const found = isJob(service)
    ? [jobFailed(context, service, isFiring), jobBlocked(context, service)]
    : [
        canaryFailed(service, now),
        updateFailed(context, service, isFiring),
        ...slotConditions(context, service, isFiring),
      ];
  return about(name, why(name), [...found, dataLeftBehind(context, service), ofData]);
}

function nodeDown(node: Node, isFiring: IsFiring): Found | undefined {
  const isMaintenance =
    node.role === NodeRole.WORKER && node.spec?.availability === Availability.DRAIN;
  const holds = isFiring('node-down')
    ? node.status?.state !== NodeState.READY
    : isDown(node) && !isMaintenance;
  if (!holds) return undefined;
  const summary = ['the node is down', node.status?.message].filter(Boolean).join(': ');
  return { kind: 'node-down', summary, causes: after(NODE_DOWN_MS) };
}

function diskNearlyFull({ fullDiskPercent }: Node): Found | undefined {
  if (fullDiskPercent === undefined) return undefined;
  return {
    kind: 'disk-nearly-full',
    summary: `the file system of the state directory is ${fullDiskPercent}% full`,
    advice: 'Free disk space on the node: see "swarmctl system df" there.',
    causes: after(DISK_MS),
  };
}

function hasFailed({ state, failures }: Stack): boolean {
  if (state === StackState.FAILED) return true;
  const isRollback = state === StackState.ROLLING_BACK || state === StackState.ROLLED_BACK;
  return isRollback && failures.length > 0;
}

function deployFailed(stack: Stack, isFiring: IsFiring): Found | undefined {
  const isRetrying =
    stack.state === StackState.DEPLOYING || stack.state === StackState.ROLLING_BACK;
  if (!hasFailed(stack) && !(isRetrying && isFiring('deploy-failed'))) return undefined;
  if (isRolledBackByCanary(stack) && !isFiring('deploy-failed')) return undefined;
  const [failure] = stack.failures;
  const summary = ['the deploy failed', failure?.name, failure?.message].filter(Boolean).join(': ');
  return { kind: 'deploy-failed', summary, causes: after(0) };
}

function updateFailed(context: Context, service: Service, isFiring: IsFiring): Found | undefined {
  const { state, completedAt } = service.updateStatus ?? {};
  const isRolledBack = state === UpdateState.ROLLBACK_COMPLETED;
  if (isRolledBack && Math.abs(context.now - (completedAt?.getTime() ?? 0)) > ROLLED_BACK_MS)
    return undefined;
  const finding = updateFinding(context, service);
  if (!finding) return undefined;
  const isNew = !isFiring('update-failed');
  if (isNew && (finding.severity === 'info' || isReportedByStack(context.tx, service))) {
    return undefined;
  }
  return {
    kind: 'update-failed',
    summary: finding.summary,
    causes: after(0),
    expires: isRolledBack,
  };
}

function isReportedByStack(tx: ReadTx, service: Service): boolean {
  const name = stackOf('service', service);
  const [stack] = name ? tx.find('stack', { name }) : [];
  return stack !== undefined && stack.state !== StackState.DEPLOYED;
}

function jobFailed(context: Context, service: Service, isFiring: IsFiring): Found | undefined {
  // A failed pre-start step fails its stack's deploy.
  if (service.stackStamp?.preStartOf) return undefined;
  const base = { kind: 'job-failed', causes: after(0) } as const;
  if (service.cronStatus) {
    const finding = cronFindings(context, service).find(({ kind }) => kind === 'cron-run-failed');
    return finding && { ...base, summary: finding.summary, advice: finding.advice };
  }
  const { state, error } = jobOutcome(context.tx, service);
  const holds = state === 'failed' || (state === 'running' && isFiring('job-failed'));
  return holds ? { ...base, summary: `the job failed: ${error}` } : undefined;
}

function jobBlocked(context: Context, service: Service): Found | undefined {
  const kind = 'job-blocked';
  const schedule = cronFindings(context, service).find(
    (finding) => finding.kind === 'cron-unreadable' || finding.kind === 'cron-clock-ahead',
  );
  if (schedule) {
    const { summary, advice } = schedule;
    return { kind, summary, advice, causes: after(SLOT_FAILED_MS), expires: true };
  }
  const run = waitingRun(context, service);
  if (!run) return undefined;
  const { number, completed, problem } = run;
  const reason = problem ? describe(context, problem) : 'no task was created';
  const hasError = !problem || problem.severity === 'error';
  // Only progress restarts the hold-down time, and a run that replaces a waiting one is none.
  const succeeded = runsOf(service).findLast(({ state }) => state === RunState.SUCCEEDED);
  const progress = `${succeeded?.number}/${completed}`;
  return {
    kind,
    summary: `${service.cronStatus ? `run ${number}` : 'the job'} has not started: ${reason}`,
    causes: new Map([[progress, hasError ? SLOT_FAILED_MS : SLOT_STARTING_MS]]),
    ...remedyOf(problem),
  };
}

function dataLeftBehind(context: Context, service: Service): Found | undefined {
  const problem = leftDataProblems(context, service).find(({ severity }) => severity === 'error');
  if (!problem) return undefined;
  const [summary, advice] = [describe(context, problem), problem.advice];
  // It also ends with the removal of the other copy's node, which does not touch the service.
  return { kind: 'data-left-behind', summary, advice, causes: after(DATA_LEFT_MS), expires: true };
}

function describe({ tx }: Context, { task, text }: SlotProblem): string {
  return `${slotName(tx, task)} ${text}`;
}

/** A wait for data has a remedy that needs no further diagnosis. */
function remedyOf(problem: SlotProblem | undefined): Pick<Found, 'advice'> {
  return problem?.kind === 'volume-unavailable' && problem.advice ? { advice: problem.advice } : {};
}

function slotConditions(context: Context, service: Service, isFiring: IsFiring): Found[] {
  const serving = servingOf(context.tx, service);
  const problems = servingProblems(context, service, serving).filter(
    ({ task }) => !serving.tasks.has(task),
  );
  const faults = new Map(problems.map((problem) => [problem.task, problem]));
  const limit = scaleLimited(service);
  const missing = new Map<string, number>();
  let loop: SlotProblem | undefined;
  let cause: SlotProblem | undefined;
  let [slots, running] = [0, 0];
  for (const slot of slotsOf(context, service)) {
    // Its problems fail the canary.
    if (isCanarySlot(slot)) continue;
    let problem = slotProblem(context, service, slot);
    const [first] = slot;
    if (!first || (!problem && !slot.some(isRunnable))) continue;
    slots++;
    if (problem?.isCrashLoop) loop ??= problem;
    if (problem) problems.push(problem);
    const up = slot.filter((task) => isRunnable(task) && isRunning(task));
    // `not-serving` reports the faults of a service that is down.
    if (up.some((task) => !serving.serves || !faults.has(task))) {
      running++;
      continue;
    }
    if (up[0]) problem = faults.get(up[0]);
    if (problem?.kind === 'task-stopped') continue;
    // These have their own alerts, but do not end one that began before them.
    const isBlocked = problem?.kind === 'unschedulable' && limit?.kind === 'autoscale-blocked';
    if ((problem?.isCrashLoop || isBlocked) && !isFiring('below-replicas')) continue;
    const hasError = problem?.severity === 'error';
    missing.set(slotKey(service, first), hasError ? SLOT_FAILED_MS : SLOT_STARTING_MS);
    if (hasError || !cause) cause = problem;
  }
  const desired = replicasOf(stableVersionOf(service).spec) ?? slots;
  if (slots < desired) missing.set('uncreated', SLOT_FAILED_MS);
  const found: Found[] = [];
  const outage =
    serving.serves === false && exposureOf(service)
      ? notServing(context, service, problems)
      : routeNotServing(context, service, serving);
  if (outage) found.push(outage);
  else if (limit) found.push(limit);
  if (loop) {
    const summary = `${describe(context, loop)}, and keeps restarting`;
    found.push({ kind: 'crash-loop', summary, causes: after(CRASH_LOOP_MS), expires: true });
  }
  if (running < desired && missing.size > 0) {
    const summary = `${running}/${desired} tasks ${faults.size > 0 && serving.serves ? 'serving' : 'running'}${cause ? `: ${describe(context, cause)}` : ''}`;
    found.push({ kind: 'below-replicas', summary, causes: missing, ...remedyOf(cause) });
  }
  return found;
}

function notServing(context: Context, service: Service, problems: readonly SlotProblem[]): Found {
  const cause = problems.find(({ severity }) => severity === 'error') ?? problems[0];
  return {
    kind: 'not-serving',
    summary: `its ${exposureOf(service)} do not answer${cause ? `: ${describe(context, cause)}` : ''}`,
    causes: after(notServingMs(cause)),
    // A node's fault ends without a change to the service.
    expires: true,
  };
}

function notServingMs(cause: SlotProblem | undefined): number {
  if (cause?.kind === 'not-listening' || cause?.kind === 'awaiting-port') return NOT_LISTENING_MS;
  return !cause || cause.severity === 'error' ? NOT_SERVING_MS : SLOT_STARTING_MS;
}
