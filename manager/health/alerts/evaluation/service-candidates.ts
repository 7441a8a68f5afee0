// The alerts that sum up the conditions of a service's slots.

import { ERROR_GRACE_MS, SERVING_FAULTS } from '../../../../common/api/health/findings.ts';
import { JobRun_State as RunState, type Service } from '../../../../proto/gen/swarm/objects.ts';
import { exposureOf } from '../../../model/serving.ts';
import { isJob } from '../../../model/specs/modes.ts';
import {
  CRASH_LOOP_ALERT_MS,
  SLOT_FAILED_ALERT_MS,
  STARTING_GRACE_MS,
} from '../../../model/thresholds.ts';
import { runsOf } from '../../../workloads/cron/advance.ts';
import type { Condition, Examination } from '../../findings/condition.ts';
import type { Context } from '../../findings/context.ts';
import { slotName } from '../../findings/describe.ts';
import { diagnoseWorkload, wantedTasks } from '../../findings/services/service-findings.ts';
import { isCanarySlot, slotsOf } from '../../findings/tasks/slot-problems.ts';
import { waitingRun } from '../../findings/tasks/waiting-runs.ts';
import { after, candidatesOf, type Found } from './candidate.ts';

export function serviceCandidates(context: Context, service: Service): Found[] {
  // A failed pre-start step fails its stack's deploy.
  const isStep = Boolean(service.stackStamp?.preStartOf);
  const workload = diagnoseWorkload(context, service);
  const outage = notServing(service, workload);
  const ofKinds = candidatesOf(
    workload.findings.filter(({ kind, severity, task }) => {
      // A task that waits for its data is a missing replica, or a blocked run.
      if (kind === 'volume-unavailable') return !task;
      // Copies that are separate by design are only a warning.
      if (kind === 'data-left-behind') return severity === 'error';
      // Only the run of a cron job fails, once all its tasks have ended.
      if (kind === 'job-failed') return !isStep && !service.cronStatus;
      return !(outage && (kind === 'route-errors' || kind.startsWith('autoscale-')));
    }),
  );
  const ofSlots = isJob(service)
    ? [jobBlocked(context, service)]
    : [outage, crashLoop(workload), belowReplicas(context, service, workload)];
  const isNew = ({ kind }: Found) => !ofKinds.some((other) => other.kind === kind);
  return [...ofKinds, ...ofSlots.filter((one) => one !== undefined).filter(isNew)];
}

/** While other entry nodes serve, a failed one raises its own alert, and not one for every service. */
function notServing(service: Service, { serving, findings }: Examination): Found | undefined {
  const exposure = exposureOf(service);
  if (serving !== false || !exposure) return undefined;
  const causes = findings.filter(({ stopsService }) => stopsService);
  const others = causes.filter(({ kind }) => kind !== 'entry-node-failed');
  if (causes.length > 0 && others.length === 0) return undefined;
  const cause = others.find(({ severity }) => severity === 'error') ?? others[0];
  const isPending = cause !== undefined && cause.severity !== 'error';
  return {
    kind: 'not-serving',
    summary: `its ${exposure} do not answer${cause ? `: ${cause.summary}` : ''}`,
    causes: after(cause?.graceMs ?? (isPending ? STARTING_GRACE_MS : ERROR_GRACE_MS)),
  };
}

function crashLoop({ findings }: Examination): Found | undefined {
  const loop = findings.find(({ isCrashLoop }) => isCrashLoop);
  const summary = `${loop?.summary}, and keeps restarting`;
  return loop && { kind: 'crash-loop', summary, causes: after(CRASH_LOOP_ALERT_MS) };
}

function belowReplicas(
  context: Context,
  service: Service,
  { findings }: Examination,
): Found | undefined {
  const down = findings.filter(({ downSlots }) => downSlots?.length);
  const isBlocked = findings.some(({ kind }) => kind === 'autoscale-blocked');
  // These have their own alerts, but do not end one that began before them.
  const hasOwnAlert = ({ kind, isCrashLoop }: Condition) =>
    isCrashLoop || (isBlocked && kind === 'unschedulable');
  const causes = down.filter((one) => !hasOwnAlert(one));
  const cause = causes.find(({ severity }) => severity === 'error') ?? causes[0] ?? down[0];
  const slots = slotsOf(context, service).filter((slot) => !isCanarySlot(slot));
  const wanted = service.stopped ? 0 : wantedTasks(service, slots);
  const up = slots.length - new Set(down.flatMap(({ downSlots = [] }) => downSlots)).size;
  const isUncreated = slots.length < wanted;
  if (up >= wanted || !(cause || isUncreated)) return undefined;
  const delays = new Map(
    causes.flatMap(({ downSlots = [], severity }) =>
      downSlots.map((slot) => [slot, slotDelayMs(severity)]),
    ),
  );
  if (isUncreated) delays.set('uncreated', SLOT_FAILED_ALERT_MS);
  const state = down.some(({ kind }) => SERVING_FAULTS.includes(kind)) ? 'serving' : 'running';
  return {
    kind: 'below-replicas',
    summary: `${up}/${wanted} tasks ${state}${cause ? `: ${cause.summary}` : ''}`,
    causes: delays,
    ...remedyOf(cause),
  };
}

function jobBlocked(context: Context, service: Service): Found | undefined {
  const run = service.stopped ? undefined : waitingRun(context, service);
  if (!run) return undefined;
  const { number, completed, problem } = run;
  const reason = problem
    ? `${slotName(context.tx, problem.task)} ${problem.text}`
    : 'no task was created';
  // Only progress restarts the delay, and a run that replaces a waiting one is none.
  const succeeded = runsOf(service).findLast(({ state }) => state === RunState.SUCCEEDED);
  const progress = `${succeeded?.number}/${completed}`;
  return {
    kind: 'job-blocked',
    summary: `${service.cronStatus ? `run ${number}` : 'the job'} has not started: ${reason}`,
    causes: new Map([[progress, slotDelayMs(problem?.severity ?? 'error')]]),
    ...remedyOf(problem),
  };
}

function slotDelayMs(severity: Condition['severity']): number {
  return severity === 'error' ? SLOT_FAILED_ALERT_MS : STARTING_GRACE_MS;
}

/** A wait for data has a remedy that needs no further diagnosis. */
function remedyOf(cause: Pick<Condition, 'kind' | 'advice'> | undefined): Pick<Found, 'advice'> {
  return cause?.kind === 'volume-unavailable' && cause.advice ? { advice: cause.advice } : {};
}
