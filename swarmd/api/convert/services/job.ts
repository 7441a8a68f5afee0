import type { JobObject, JobRunObject } from '../../../../common/api/workloads/jobs.ts';
import { booleanOf } from '../../../../common/base/boolean.ts';
import { CRON_LABELS } from '../../../../common/formats/cron/labels.ts';
import {
  jobOutcome,
  nextRunOf,
  type ReadTx,
  readCronSettings,
  scheduleWarnings,
} from '../../../../manager/index.ts';
import {
  type JobRun,
  type Service,
  JobRun_State as State,
} from '../../../../proto/gen/swarm/objects.ts';
import { rfc3339 } from '../../http/time.ts';
import { nonZero, optional, timeToApi } from '../common.ts';

const STATES: Readonly<Record<State, JobRunObject['State']>> = {
  [State.UNRECOGNIZED]: 'failed',
  [State.RUNNING]: 'running',
  [State.SUCCEEDED]: 'succeeded',
  [State.FAILED]: 'failed',
  [State.TIMED_OUT]: 'timed out',
  [State.REPLACED]: 'replaced',
  [State.SKIPPED]: 'skipped',
};

export function jobToApi(tx: ReadTx, service: Service): JobObject {
  const names = { ID: service.id, Name: service.spec?.annotations?.name ?? '' };
  if (!service.cronStatus) return { ...names, Runs: [latestRun(tx, service)] };
  return {
    ...names,
    Cron: cronToApi(service),
    Runs: service.cronStatus.runs.map(runToApi).reverse(),
  };
}

function cronToApi(service: Service): NonNullable<JobObject['Cron']> {
  const { settings, error } = readCronSettings(service);
  const labels = service.spec?.annotations?.labels ?? {};
  const next = nextRunOf(service, settings);
  return {
    Schedule: settings?.schedule.expression ?? labels[CRON_LABELS.schedule] ?? '',
    Timezone: labels[CRON_LABELS.timezone] ?? 'UTC',
    Suspended: booleanOf(labels[CRON_LABELS.suspend] ?? 'false') ?? false,
    ...timeToApi('NextRun', next < Infinity ? new Date(next) : undefined),
    ...optional('Error', error),
    ...optional('Warning', scheduleWarnings(service)[0]),
  };
}

function latestRun(tx: ReadTx, service: Service): JobRunObject {
  const { state, error } = jobOutcome(tx, service);
  const { jobIteration, lastExecution } = service.jobStatus ?? {};
  const number = jobIteration?.index ?? 0;
  return { Number: number, State: state, Message: error, ...timeToApi('StartedAt', lastExecution) };
}

function runToApi(run: JobRun): JobRunObject {
  const { skippedUntil, skippedCount: Count, isCountPartial: Partial } = run;
  return {
    ...nonZero('Number', run.number),
    State: STATES[run.state],
    Message: run.message,
    ...timeToApi('ScheduledAt', run.scheduledAt),
    ...timeToApi('StartedAt', run.startedAt),
    ...timeToApi('EndedAt', run.endedAt),
    ...optional('Skipped', skippedUntil && { Until: rfc3339(skippedUntil), Count, Partial }),
  };
}
