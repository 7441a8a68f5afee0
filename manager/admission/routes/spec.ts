// The rules for routes that need no other service.
import { activeOptions } from '../../../common/docker/service-option-labels.ts';
import { invalid } from '../../../common/errors.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { isJob } from '../../model/modes.ts';
import { driverOf } from '../../model/networks.ts';
import { containerOf } from '../../model/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { attachmentsOf } from '../service/references.ts';

/** Throws SWM_INVALID_ARGUMENT for routes to tasks that entry nodes cannot reach. */
export function refuseUnroutable(tx: ReadTx, spec: ServiceSpec): void {
  if (!spec.routing) return;
  if (isJob({ spec }))
    throw invalid('a job cannot have routes', 'Give them to a replicated or global service.');
  const hint = 'Entry nodes reach tasks over the ingress network. Remove the routes, or';
  if (attachmentsOf(tx, spec).some(({ network }) => driverOf(network) === 'host'))
    throw invalid('a service on the host network cannot have routes', `${hint} the host network.`);
  const container = containerOf(spec);
  if (container && activeOptions(container).includes('network-mode'))
    throw invalid('a service with network-mode none cannot have routes', `${hint} the option.`);
}
