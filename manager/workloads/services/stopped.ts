import { JobRun_State, type Service } from '../../../proto/gen/swarm/objects.ts';
import { awake, withCurrentScaleStatus } from '../../model/services/autoscale.ts';
import { hasStableVersion } from '../../model/services/canary.ts';
import type { ReadTx } from '../../store/types.ts';
import { runsOf, withStatus } from '../cron/advance.ts';
import { ended, isActive } from '../cron/history.ts';
import { withCronStatus } from '../cron/operations.ts';

/** Stops, starts or wakes a service. An unfinished update ends, since every new task gets the current spec. */
export function withStopped(
  tx: ReadTx,
  service: Service,
  stopped: Service['stopped'],
  now: number,
): Service {
  const spec = service.spec && awake(service.spec);
  if (Boolean(service.stopped) === Boolean(stopped))
    return spec === service.spec ? service : { ...service, spec };
  // A canary is only suspended: its version is still unjudged.
  const updateStatus = hasStableVersion(service) ? service.updateStatus : undefined;
  // The instants that a stopped cron job missed are skipped, not caught up.
  const changed = withCronStatus(
    tx,
    service,
    withCurrentScaleStatus({ ...service, spec, stopped, updateStatus }, service),
    now,
  );
  if (!stopped || !changed.cronStatus) return changed;
  const runs = runsOf(changed).map((run) =>
    isActive(run) ? ended(run, JobRun_State.FAILED, 'the job was stopped', now) : run,
  );
  return withStatus(changed, { runs });
}
