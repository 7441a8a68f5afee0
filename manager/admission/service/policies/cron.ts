import { invalid, SwarmError } from '../../../../common/base/errors.ts';
import { CRON_LABELS, hasSchedule } from '../../../../common/formats/cron/labels.ts';
import { parseCronLabels } from '../../../../common/formats/cron/settings.ts';
import { durationMs } from '../../../../common/formats/duration.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { isJob } from '../../../model/specs/modes.ts';

/** Throws SWM_INVALID_ARGUMENT for cron labels that are wrong, or that do not suit the rest of the spec. */
export function validateCron({ annotations, mode, task }: ServiceSpec): void {
  // The more lenient rule. An edited schedule is checked again when it gets the other one.
  const settings = parseCronLabels(annotations?.labels, 'legacy');
  if (!settings) return;
  settings.schedule.requireInstants();
  if (mode?.$case === 'replicatedJob') {
    const { totalCompletions, maxConcurrent } = mode.replicatedJob;
    if (totalCompletions === 0 || maxConcurrent === 0) {
      throw invalid(
        'a cron job needs at least one replica',
        `Replicas are the tasks of each run. To pause the job, set ${CRON_LABELS.suspend}=true.`,
      );
    }
    const kept = totalCompletions * settings.history;
    checkLimit(CLUSTER_LIMITS.cronTasks, `replicas × ${CRON_LABELS.history}`, kept);
  } else if (mode?.$case !== 'globalJob') {
    throw invalid(
      'only a job can have a schedule',
      'Use --mode cron, or the mode replicated-job or global-job.',
    );
  }
  if (durationMs(task?.restart?.window, 0) > 0) {
    throw invalid(
      'a cron job cannot have a restart window: a failing run might never end',
      'Restart attempts are counted per run. Remove the window.',
    );
  }
}

/** An update activates the cron labels that an earlier release stored, so even unchanged ones must be valid. */
export function validateCronUpdate(stored: Service, spec: ServiceSpec): void {
  if (hasSchedule(spec.annotations?.labels) && isJob({ spec })) validateCron(spec);
  else if (stored.cronStatus) {
    throw new SwarmError('SWM_NOT_IMPLEMENTED', 'the schedule of a cron job cannot be removed', {
      hint: `To stop its runs, use "swarmctl job suspend" or the label ${CRON_LABELS.suspend}=true.`,
    });
  }
}
