import { forbidden, type SwarmError } from '../../../common/base/errors.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { EntryAdmission } from '../../../proto/gen/swarm/stack_limits.ts';
import { owningStack } from '../../model/owners.ts';
import { viewWith } from '../../model/releases/record.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { canaryUseRefusal, useRefusal } from '../../model/stack-limits/headroom.ts';
import type { ReadTx } from '../../store/types.ts';
import { takenHosts } from '../policy/routes.ts';
import { routeConflict } from '../routes/conflicts.ts';
import { portRefusal } from './published-ports.ts';

/** The error if storing `service` would exceed its stack's limits, or publish a port that it may not. */
export function limitRefusal(
  tx: ReadTx,
  service: Service,
  callerStacks: readonly string[] = [],
  { ceiling, heldPorts = [] }: Partial<EntryAdmission> = {},
): SwarmError | undefined {
  const { id, spec } = service;
  const { endpoint, stableEndpoint } = tx.get('service', id) ?? {};
  const held = [...(endpoint?.ports ?? []), ...(stableEndpoint?.ports ?? []), ...heldPorts];
  const stack = owningStack('service', service);
  return (
    portRefusal(tx, service, held, callerStacks) ??
    (stack ? useRefusal(tx, stack, new Map([[nameOf(spec), spec]]), ceiling) : undefined) ??
    (stack ? canaryUseRefusal(tx, stack, service) : undefined)
  );
}

/** An automatic rollback has no caller, so it gets the rights of the stack's deployers. */
export function automaticRollbackRefusal(
  tx: ReadTx,
  service: Service,
  spec: ServiceSpec,
): SwarmError | undefined {
  const stack = owningStack('service', service);
  const restored = viewWith({ ...service, spec }, {});
  return (
    limitRefusal(tx, restored, stack ? [stack] : []) ??
    routeConflict(tx, restored) ??
    (stack ? lostHost(tx, stack, spec) : undefined)
  );
}

/** The error if another owner has taken a host of `spec` since the stack released it. */
function lostHost(tx: ReadTx, stack: string, spec: ServiceSpec): SwarmError | undefined {
  const isForeign = (service: Service) => owningStack('service', service) !== stack;
  const released = routesOf(spec)
    .map(({ host }) => host)
    .filter((routeHost) => tx.find('service', { routeHost }).every(isForeign));
  const [reason] = takenHosts(tx, released, isForeign).values();
  return reason === undefined ? undefined : forbidden(reason);
}
