import type { Service } from '../../proto/gen/swarm/objects.ts';
import { withRouteChanges } from '../admission/routes/rollback.ts';
import { hasStableVersion } from '../model/canary.ts';
import { changesTasks, isDirty, withForcedUpdate } from '../model/dirty.ts';
import { replicasOf } from '../model/modes.ts';
import { newResponseCheck } from '../model/routes/response-check.ts';
import { failedByResponses, lastGoodVersion, withPrevious } from '../model/serving-version.ts';
import { isRunnable } from '../model/tasks.ts';
import type { ReadTx } from '../store/types.ts';

/** A write must not make a failed release the target of a rollback, or let it pass by changing nothing. */
export function afterFailedUpdate(
  tx: ReadTx,
  stored: Service,
  written: Service,
  now: number,
): Service {
  // A canary keeps its stable version itself.
  if (hasStableVersion(stored)) return written;
  const good = lastGoodVersion(tx, stored, now);
  const isSameRelease = !changesTasks(stored.spec, written.spec);
  const spec =
    good.spec && isSameRelease ? withRouteChanges(good.spec, stored.spec, written.spec) : good.spec;
  const service =
    good === stored
      ? written
      : withPrevious(written, { ...good, spec }, replicasOf(stored.spec) ?? 0);
  if (!service.spec || !failedByResponses(tx, stored) || !newResponseCheck(service)) return service;
  if (!isSameRelease) return service;
  const replacesTasks = tx
    .find('task', { serviceId: stored.id })
    .some((task) => isRunnable(task) && isDirty(service, task, undefined));
  return replacesTasks ? service : { ...service, spec: withForcedUpdate(service.spec) };
}
