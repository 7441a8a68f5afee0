import { isRouted } from '../../../common/edge/routed-ports.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../proto/gen/swarm/types.ts';
import { hasHostPorts } from '../specs/modes.ts';
import { mountsIn } from '../specs/specs.ts';
import { allowsManyWriters } from '../volumes/local-volumes.ts';

/**
 * The order of an update or rollback that has no settings. A routed service starts first, so that even a single
 * replica fails no request. An explicit stop-first update says that tasks must not overlap in a rollback either.
 */
export function defaultOrderOf(spec: ServiceSpec | undefined): Order {
  if (!spec || !isRouted(spec.endpoint) || !mayOverlap(spec)) return Order.STOP_FIRST;
  return spec.update?.order ?? Order.START_FIRST;
}

/** Whether an old and a new task share no one-writer files, node ports or devices. */
function mayOverlap(spec: ServiceSpec): boolean {
  const options = containersIn(spec.task).flatMap(({ enabledOptions }) => enabledOptions);
  return !(
    mountsIn(spec.task).some(
      (mount) => mount.source !== '' && !mount.readonly && !allowsManyWriters(spec.task, mount),
    ) ||
    options.some((name) => name === 'device' || name === 'gpus') ||
    spec.task?.resources?.reservations?.generic.length ||
    hasHostPorts({ spec })
  );
}
