import { JobRun_State, type Service } from '../../../proto/gen/swarm/objects.ts';
import { awake, withCurrentScaleStatus } from '../../model/services/autoscale.ts';
import type { ReadTx } from '../../store/types.ts';
import { runsOf, withStatus } from '../cron/advance.ts';
import { ended, isActive } from '../cron/history.ts';
import { withCronStatus } from '../cron/operations.ts';
import { advanced } from '../releases/apply.ts';

/** Stops, starts or wakes a service. An unfinished update begins anew with the next task. */
export function withStopped(
  tx: ReadTx,
  service: Service,
  stopped: Service['stopped'],
  now: number,
): Service {
  const spec = service.spec && awake(service.spec);
  if (Boolean(service.stopped) === Boolean(stopped))
    return spec === service.spec ? service : { ...service, spec };
  const suspended = advanced(tx, service, now, { kind: 'suspend' });
  // The instants that a stopped cron job missed are skipped, not caught up.
  const changed = withCronStatus(
    tx,
    service,
    withCurrentScaleStatus({ ...suspended, spec, stopped }, service),
    now,
  );
  if (!stopped || !changed.cronStatus) return changed;
  const runs = runsOf(changed).map((run) =>
    isActive(run) ? ended(run, JobRun_State.FAILED, 'the job was stopped', now) : run,
  );
  return withStatus(changed, { runs });
}
