import { isDeepStrictEqual } from 'node:util';
import { isSwarmError } from '../../../common/base/errors.ts';
import type { Schedule } from '../../../common/formats/cron/schedule.ts';
import { type CronSettings, parseCronLabels } from '../../../common/formats/cron/settings.ts';
import { formatDuration } from '../../../common/formats/duration.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import {
  type CronStatus,
  JobRun,
  type Service,
  JobRun_State as State,
} from '../../../proto/gen/swarm/objects.ts';
import { jobOutcome, latestIteration } from '../../model/services/jobs.ts';
import { dayRuleOf } from '../../model/specs/cron-day-rule.ts';
import type { ReadTx } from '../../store/types.ts';
import { ended, isActive, type Span, trimmed, withSkipped } from './history.ts';

/** A cursor that is further ahead is not due to clock skew between managers. */
const MAX_SKEW_MS = 60 * 60_000;

/** Undefined unless the service is a cron job. */
export function cronSettingsOf(service: Service): CronSettings | undefined {
  const settings =
    service.cronStatus && parseCronLabels(service.spec?.annotations?.labels, dayRuleOf(service));
  return settings && service.stopped ? { ...settings, isSuspended: true } : settings;
}

/** Like `cronSettingsOf`, but returns the error: this manager may lack a time zone that another leader accepted. */
export function readCronSettings(service: Service): {
  settings?: CronSettings | undefined;
  error?: string;
} {
  try {
    return { settings: cronSettingsOf(service) };
  } catch (error) {
    if (!isSwarmError(error)) throw error;
    return { error: error.message };
  }
}

/** The next instant at which a cron job runs; Infinity while it is suspended or its settings are unreadable. */
export function nextRunOf(service: Service, settings = readCronSettings(service).settings): number {
  return !settings || settings.isSuspended ? Infinity : settings.schedule.next(cursorOf(service));
}

/** The wall clock time at which `advance` has work even if nothing else changes. */
export function nextDeadline(service: Service, settings: CronSettings): number {
  const timeouts = runsOf(service)
    .filter(isActive)
    .map((run) => timeoutAt(run, settings));
  return Math.min(nextRunOf(service, settings), ...timeouts);
}

/**
 * The cron job as it should be at `now`: finished runs are closed, and each instant up to `now` has a run
 * or a skip record. Cursor and records are one object, so they are committed together. Returns `service`
 * itself if nothing changes.
 */
export function advance(
  tx: ReadTx,
  service: Service,
  settings: CronSettings,
  now: number,
): Service {
  const runs = runsOf(service).map((run) =>
    isActive(run) ? settled(tx, service, run, settings, now) : run,
  );
  const fired = fire(withRuns(service, runs), settings, now);
  const result = withRuns(fired, trimmed(runsOf(fired), settings.history));
  return isDeepStrictEqual(result.cronStatus, service.cronStatus) ? service : result;
}

/** Why the overlap policy allows no new run now; undefined if it does. */
export function overlapConflict(service: Service, { overlap }: CronSettings): string | undefined {
  const active = runsOf(service).filter(isActive);
  if (overlap === 'forbid' && active[0]) return `run ${active[0].number} has not finished`;
  if (overlap === 'allow' && active.length >= CLUSTER_LIMITS.cronActiveRuns.max) {
    return `${active.length} runs have not finished, which is the limit`;
  }
  return undefined;
}

/** Adds a run, for which the orchestrator creates tasks. A manual run has no `scheduledAt`. */
export function startRun(
  service: Service,
  { overlap }: CronSettings,
  now: number,
  scheduledAt?: Date,
): Service {
  const number = latestIteration(service) + 1;
  const earlier = runsOf(service).map((run) =>
    overlap === 'replace' && isActive(run)
      ? ended(run, State.REPLACED, `replaced by run ${number}`, now)
      : run,
  );
  const startedAt = new Date(now);
  const run = JobRun.fromPartial({ number, state: State.RUNNING, scheduledAt, startedAt });
  const jobStatus = { jobIteration: { index: number }, lastExecution: startedAt };
  return { ...withRuns(service, [...earlier, run]), jobStatus };
}

/** Marks all instants up to `time` as handled. The cursor never goes back, even if the clock does. */
export function withCursor(service: Service, time: number): Service {
  const cursor = new Date(Math.max(cursorOf(service), time));
  return withStatus(service, { cursor });
}

/** Whether the clock has gone back so far that waiting for the cursor is an outage of the job. */
export function isCursorAhead(service: Service, now: number): boolean {
  return cursorOf(service) > now + MAX_SKEW_MS;
}

/** Moves the cursor back to `now`, and the runs' times too: timeouts and the history depend on them. */
export function rewound(service: Service, now: number): Service {
  const clamp = (time: Date | undefined) => time && new Date(Math.min(time.getTime(), now));
  const runs = runsOf(service).map((run) => ({
    ...run,
    startedAt: clamp(run.startedAt),
    endedAt: clamp(run.endedAt),
  }));
  return withStatus(service, { runs, cursor: new Date(now) });
}

function settled(
  tx: ReadTx,
  service: Service,
  run: JobRun,
  settings: CronSettings,
  now: number,
): JobRun {
  const { state, wanted, error } = jobOutcome(tx, service, run.number);
  if (state === 'succeeded') return ended(run, State.SUCCEEDED, '', now);
  if (state === 'failed') return ended(run, State.FAILED, error, now);
  if (wanted === 0) return ended(run, State.FAILED, 'no node is eligible for the job', now);
  if (now < timeoutAt(run, settings)) return run;
  const message = `not finished after ${formatDuration(settings.timeoutMs)}`;
  return ended(run, State.TIMED_OUT, message, now);
}

/** Of the instants that are due, only the latest can run. */
function fire(service: Service, settings: CronSettings, now: number): Service {
  const due = dueInstants(settings.schedule, cursorOf(service), now);
  if (!due) return service;
  const { latest, earlier } = due;
  const missed = settings.isSuspended ? 'suspended' : 'missed: no leader, or the clock jumped';
  const skip = (job: Service, span: Span, reason: string) =>
    withRuns(job, withSkipped(runsOf(job), span, reason));
  const job = withCursor(earlier ? skip(service, earlier, missed) : service, latest);
  const isMissed = settings.isSuspended || now - latest > settings.catchUpMs;
  const reason = isMissed ? missed : (repetition(job, latest) ?? overlapConflict(job, settings));
  return reason
    ? skip(job, { first: latest, last: latest, count: 1 }, reason)
    : startRun(job, settings, now, new Date(latest));
}

/** After a rewind, an instant can come again. */
function repetition(service: Service, instant: number): string | undefined {
  const run = runsOf(service).find(
    ({ number, scheduledAt }) => number > 0 && Number(scheduledAt) === instant,
  );
  return run && `run ${run.number} had this time before the clock was set back`;
}

/** The instants in (`cursor`, `now`]. The work is bounded, however long the outage was. */
function dueInstants(
  schedule: Schedule,
  cursor: number,
  now: number,
): { latest: number; earlier?: Span } | undefined {
  const first = schedule.next(cursor);
  if (first > now) return undefined;
  let [last, latest, count] = [first, first, 0];
  for (let next = schedule.next(first); next <= now; next = schedule.next(next)) {
    if (count === CLUSTER_LIMITS.cronCountedSkips.max) {
      latest = schedule.last(latest, now);
      last = schedule.last(cursor, latest - 1);
      return { latest, earlier: { first, last, count, isCountPartial: true } };
    }
    [last, latest, count] = [latest, next, count + 1];
  }
  return count === 0 ? { latest } : { latest, earlier: { first, last, count } };
}

function timeoutAt({ startedAt }: JobRun, { timeoutMs }: CronSettings): number {
  return Number(startedAt) + timeoutMs;
}

export function cursorOf({ cronStatus }: Service): number {
  return cronStatus?.cursor?.getTime() ?? 0;
}

export function runsOf({ cronStatus }: Service): readonly JobRun[] {
  return cronStatus?.runs ?? [];
}

function withRuns(service: Service, runs: readonly JobRun[]): Service {
  return withStatus(service, { runs });
}

export function withStatus(service: Service, change: Partial<CronStatus>): Service {
  return {
    ...service,
    cronStatus: { runs: [], vixieSchedules: [], ...service.cronStatus, ...change },
  };
}
