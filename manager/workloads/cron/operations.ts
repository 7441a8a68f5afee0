import { isDeepStrictEqual } from 'node:util';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import { dependsOnDayRule } from '../../../common/formats/cron/day-rule.ts';
import { CRON_LABELS, hasSchedule } from '../../../common/formats/cron/labels.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { wording } from '../../../common/remedies/advise.ts';
import type { RunJobRequest, RunJobResponse } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { admitFeatures } from '../../admission/feature-gate.ts';
import { type ControlContext, requireObject, writeOnce } from '../../admission/write.ts';
import { jobOutcome, nextIteration } from '../../model/services/jobs.ts';
import { startAdvice } from '../../model/serving.ts';
import { expressionOf } from '../../model/specs/cron-day-rule.ts';
import { isJob } from '../../model/specs/modes.ts';
import { change } from '../../model/specs/remedy-subject.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { advanced } from '../releases/apply.ts';
import {
  advance,
  cronSettingsOf,
  isCursorAhead,
  overlapConflict,
  readCronSettings,
  rewound,
  startRun,
  withCursor,
  withStatus,
} from './advance.ts';

/** Starts a run now, also of a suspended cron job. Throws SWM_CONFLICT if it may not overlap with another. */
export async function runJob(
  context: ControlContext,
  { serviceId }: RunJobRequest,
): Promise<RunJobResponse> {
  // The run's number is the result that a repeated request gets back.
  const number = await writeOnce(context, (tx) => {
    const started = withManualRun(tx, requireObject(tx, 'service', serviceId), context.clock.now());
    tx.update('service', started);
    return `${started.jobStatus?.jobIteration?.index}`;
  });
  return { number: Number(number) };
}

/**
 * `after` with the status of a cron job, if it is one. No run starts because of the change: instants that
 * are due are handled under the old settings, and the new ones apply from `now`.
 */
export function withCronStatus(
  tx: ReadTx,
  before: Service | undefined,
  after: Service,
  now: number,
): Service {
  if (!hasSchedule(after.spec?.annotations?.labels) || !isJob(after)) return after;
  const current = before && advancedIfValid(tx, before, now);
  const jobStatus = current?.jobStatus ?? { jobIteration: { index: 0 } };
  // A cron job has no tasks to roll out. Without a completed update, the docker CLI waits for a run.
  const detail = ': the spec applies from the next run';
  const applied = advanced(tx, after, now, { kind: 'begin' }, { kind: 'complete', detail });
  const job = { ...applied, jobStatus, cronStatus: current?.cronStatus };
  const rewinds = before && isCursorAhead(job, now) && isRescheduled(before, after);
  return rewinds ? rewound(job, now) : withCursor(job, now);
}

/** Gives a new or edited schedule Vixie cron's day rule. A rollback is no edit, and must not call this. */
export function withDayRule(tx: WriteTx, before: Service | undefined, job: Service): Service {
  const expression = expressionOf(job);
  const isEdited = !before?.cronStatus || expressionOf(before) !== expression;
  if (!job.cronStatus || !isEdited || !dependsOnDayRule(expression)) return job;
  const others = job.cronStatus.vixieSchedules.filter((other) => other !== expression);
  const vixieSchedules = [...others, expression].slice(-CLUSTER_LIMITS.cronDayRules.max);
  const after = withStatus(job, { vixieSchedules });
  cronSettingsOf(after)?.schedule.requireInstants();
  admitFeatures(tx, 'service', { before: job, after });
  return after;
}

/** A deliberate update rewinds at once; the controller first waits, in case the current clock is wrong. */
function isRescheduled(before: Service, after: Service): boolean {
  const key = ({ spec }: Service) => {
    const labels = spec?.annotations?.labels ?? {};
    return [labels[CRON_LABELS.schedule], labels[CRON_LABELS.timezone], spec?.task?.forceUpdate];
  };
  return !isDeepStrictEqual(key(before), key(after));
}

/** Settings that this manager cannot read must not block the update that corrects them. */
function advancedIfValid(tx: ReadTx, service: Service, now: number): Service {
  const { settings } = readCronSettings(service);
  return settings ? advance(tx, service, settings, now) : service;
}

function withManualRun(tx: ReadTx, service: Service, now: number): Service {
  const name = service.spec?.annotations?.name;
  if (!isJob(service)) throw invalid(`service ${name} is not a job`);
  const refuse = (reason: string, hint: string) =>
    new SwarmError('SWM_CONFLICT', `job ${name} cannot run now: ${reason}`, { hint });
  if (service.stopped) throw refuse('it is stopped', startAdvice(service).advice);
  if (service.oneOff) throw refuse('it is a one-off job', 'Repeat "swarmctl stack run".');
  const settings = cronSettingsOf(service);
  if (!settings) {
    const isRunning = jobOutcome(tx, service).state === 'running';
    if (!isRunning) return { ...service, jobStatus: nextIteration(service, now) };
    throw refuse('it has not finished', 'To restart it, use "service update --force".');
  }
  const current = advance(tx, service, settings, now);
  const conflict = overlapConflict(current, settings);
  if (conflict) throw refuse(conflict, `Wait, or ${wording(change(service, 'overlap'))}.`);
  return startRun(current, settings, now);
}
