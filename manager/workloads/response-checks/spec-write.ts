import { targetKey, targetOf } from '../../../common/edge/routes/target.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import {
  awaitsTargetCheck,
  judgesResponses,
  newResponseCheck,
} from '../../model/routes/response-check.ts';
import { namesakeOf, targetOfTask } from '../../model/routes/task-targets.ts';
import { isSleeping } from '../../model/services/autoscale.ts';
import type { ReadTx } from '../../store/types.ts';
import { newUpdateStatus } from '../canary/transitions.ts';
import { currentTask } from './targets.ts';

/** A new target for tasks that stay replaces none, so its update must begin with the write, and is only this check. */
export function withTargetCheck(
  tx: ReadTx,
  stored: Service,
  service: Service,
  now: number,
): Service {
  const targetCheck = newResponseCheck(service);
  if (!targetCheck || service.updateStatus || service.stopped) return service;
  // The write wakes a sleeping service, whose first task then stands for those it had.
  const task = currentTask(tx, service) ?? (isSleeping(stored) ? stored : undefined);
  const isRetargeted = routesOf(service.spec).some((route) => {
    const before = route.port > 0 && namesakeOf(route, routesOf(stored.spec));
    const target = task && before && targetOfTask({ route: before, service: stored }, task);
    return target && targetKey(target) !== targetKey(targetOf(route));
  });
  if (!isRetargeted || !judgesResponses(tx)) return service;
  // A target that has not passed must not become that of the rollback.
  const { previousSpec, previousSpecVersion } = awaitsTargetCheck(stored) ? stored : service;
  return {
    ...service,
    previousSpec,
    previousSpecVersion,
    updateStatus: { ...newUpdateStatus(tx, service, now), targetCheck },
  };
}
