import type { Finding } from '../../../../common/api/health/findings.ts';
import { plural } from '../../../../common/base/text.ts';
import { advise } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import type { Setting } from '../../../../common/remedies/settings.ts';
import { settingName } from '../../../../common/remedies/settings.ts';
import {
  type JobRun,
  type Service,
  JobRun_State as State,
} from '../../../../proto/gen/swarm/objects.ts';
import { jobOutcome } from '../../../model/services/jobs.ts';
import { legacyScheduleNote } from '../../../model/specs/cron-day-rule.ts';
import { change, remedySubject } from '../../../model/specs/remedy-subject.ts';
import {
  cursorOf,
  isCursorAhead,
  nextRunOf,
  readCronSettings,
  runsOf,
} from '../../../workloads/cron/advance.ts';
import { isActive } from '../../../workloads/cron/history.ts';
import type { Context } from '../context.ts';
import { evidenceOf, serviceRef, timestamp } from '../describe.ts';

/** A cron job is judged by its run records: between runs it has no tasks, and is healthy. */
export function cronFindings(context: Context, service: Service): Finding[] {
  return [
    failedRunFinding(context, service) ?? [],
    scheduleFinding(context, service) ?? [],
    dayRuleFinding(service) ?? [],
  ].flat();
}

export function cronStatusOf(service: Service, waitingRun: number | undefined): string {
  const run = runsOf(service).findLast(({ state }) => state !== State.SKIPPED);
  const state = run && run.number !== waitingRun ? stateName(run) : 'waiting';
  const last = run ? `run ${run.number} ${state}` : 'no run yet';
  const next = nextRunOf(service);
  return Number.isFinite(next) ? `${last}, next at ${timestamp(next)?.replace('.000', '')}` : last;
}

/** The iterations whose tasks can still succeed. */
export function activeRuns(service: Service): number[] {
  return runsOf(service)
    .filter(isActive)
    .map(({ number }) => number);
}

function failedRunFinding({ tx }: Context, service: Service): Finding | undefined {
  const results = [State.SUCCEEDED, State.FAILED, State.TIMED_OUT];
  const finished = runsOf(service).filter(({ state }) => results.includes(state));
  const failures = finished.slice(
    finished.findLastIndex(({ state }) => state === State.SUCCEEDED) + 1,
  );
  const last = failures.at(-1);
  if (!last) return undefined;
  const object = serviceRef(service);
  const { failedTask } = jobOutcome(tx, service, last.number);
  return {
    kind: 'cron-run-failed',
    severity: 'error',
    object,
    since: timestamp(failures[0]?.endedAt?.getTime()),
    summary: `run ${last.number} ${stateName(last)}: ${last.message}`,
    details: failures.length > 1 ? [`none of the last ${failures.length} runs succeeded`] : [],
    ...advise`Read "swarmctl job logs ${object.name}", and retry with ${command('run-job', object.name)}.`,
    task: failedTask && evidenceOf(tx, failedTask),
  };
}

function scheduleFinding({ now }: Context, service: Service): Finding | undefined {
  const object = serviceRef(service);
  const { settings, error } = readCronSettings(service);
  if (error) {
    return {
      kind: 'cron-unreadable',
      severity: 'error',
      object,
      summary: `this manager cannot read the schedule: ${error}`,
      details: ['the job does not run while this manager is the leader'],
      ...advise`Upgrade this manager, or ${change(service, 'timezone')}.`,
    };
  }
  if (isCursorAhead(service, now)) {
    return {
      kind: 'cron-clock-ahead',
      severity: 'error',
      object,
      summary: `no run starts before ${timestamp(cursorOf(service))}, which a leader's clock has already shown`,
      details: [`this manager's clock shows ${timestamp(now)}`],
      ...advise`Correct the managers' clocks. The job resumes within five minutes, or at once with ${command('reset-schedule', object.name)}.`,
    };
  }
  if (settings?.isSuspended) {
    return {
      kind: 'cron-suspended',
      severity: 'info',
      object,
      summary: 'the schedule is suspended',
      details: [],
      ...advise`To run it again: ${command('resume-job', object.name)}.`,
    };
  }
  const last = runsOf(service).at(-1);
  if (last?.state !== State.SKIPPED) return undefined;
  const key = (setting: Setting) => settingName(remedySubject(service), setting);
  return {
    kind: 'cron-run-skipped',
    severity: 'warning',
    object,
    since: timestamp(last.scheduledAt?.getTime()),
    summary: `skipped ${plural(last.skippedCount, 'run')}: ${last.message}`,
    details: [],
    advice: `See "swarmctl job history ${object.name}". ${key('overlap')}, ${key('run-timeout')} and ${key('catch-up')} decide what is skipped.`,
  };
}

function dayRuleFinding(service: Service): Finding | undefined {
  const note = legacyScheduleNote(service);
  const object = serviceRef(service);
  return (
    note && { kind: 'cron-legacy-schedule', severity: 'warning', object, details: [], ...note }
  );
}

function stateName({ state }: JobRun): string {
  return State[state].toLowerCase().replace('_', ' ');
}
