import { CRON_LABELS, hasSchedule } from '../../common/cron/labels.ts';
import { isSwarmError, SwarmError } from '../../common/errors.ts';
import type { RunJobRequest, RunJobResponse } from '../../proto/gen/swarm/control.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { advance, cronSettingsOf, overlapConflict, startRun, withCursor } from '../cron/advance.ts';
import { isJob } from '../orchestrator/facts.ts';
import { jobOutcome } from '../orchestrator/job-outcome.ts';
import type { ReadTx } from '../store/types.ts';
import { type ControlContext, requireObject, writeOnce } from './control-context.ts';
import { validateCron } from './validate-cron.ts';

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

/** Every update of a job without a schedule runs it again. */
export function nextIteration(service: Service, now: number): Service['jobStatus'] {
  const index = (service.jobStatus?.jobIteration?.index ?? 0) + 1;
  return { jobIteration: { index }, lastExecution: new Date(now) };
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
  if (!hasSchedule(after.spec?.annotations?.labels) || !after.spec || !isJob(after)) {
    if (!before?.cronStatus) return after;
    throw new SwarmError('SWM_NOT_IMPLEMENTED', 'the schedule of a cron job cannot be removed', {
      hint: `To stop its runs, use "swarmctl job suspend" or the label ${CRON_LABELS.suspend}=true.`,
    });
  }
  // An earlier release stored any label, and validation lets an update keep what is stored.
  validateCron(after.spec);
  const current = before && advancedIfValid(tx, before, now);
  const jobStatus = current?.jobStatus ?? { jobIteration: { index: 0 } };
  return withCursor({ ...after, jobStatus, cronStatus: current?.cronStatus }, now);
}

/** Settings that this manager cannot read must not block the update that corrects them. */
function advancedIfValid(tx: ReadTx, service: Service, now: number): Service {
  try {
    const settings = cronSettingsOf(service);
    return settings ? advance(tx, service, settings, now) : service;
  } catch (error) {
    if (isSwarmError(error, 'SWM_INVALID_ARGUMENT')) return service;
    throw error;
  }
}

function withManualRun(tx: ReadTx, service: Service, now: number): Service {
  const name = service.spec?.annotations?.name;
  if (!isJob(service)) throw new SwarmError('SWM_INVALID_ARGUMENT', `service ${name} is not a job`);
  const refuse = (reason: string, hint: string) =>
    new SwarmError('SWM_CONFLICT', `job ${name} cannot run now: ${reason}`, { hint });
  const settings = cronSettingsOf(service);
  if (!settings) {
    const isRunning = jobOutcome(tx, service).state === 'running';
    if (!isRunning) return { ...service, jobStatus: nextIteration(service, now) };
    throw refuse('it has not finished', 'To restart it, use "service update --force".');
  }
  const current = advance(tx, service, settings, now);
  const conflict = overlapConflict(current, settings);
  if (conflict)
    throw refuse(conflict, 'Wait, or change the policy with "service update --overlap".');
  return startRun(current, settings, now);
}
