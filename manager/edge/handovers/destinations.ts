import { wildcardOf } from '../../../common/edge/routes/route.ts';
import { longestMatch } from '../../../common/edge/routes/target.ts';
import { certificateStatus } from '../../model/routes/certificates/status.ts';
import { pending, type RouteFault } from '../../model/routes/fault.ts';
import { isAnswered } from '../../model/routes/handovers.ts';
import { claimOf, routesOfHost, type ServiceRoute } from '../../model/routes/hosts.ts';
import { asServed } from '../../model/routes/redirects.ts';
import { certificateFault } from '../../model/routes/status.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import { findStack, isUnderWay } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';

/** Why a route still has its former destination; undefined once the new one can take its requests. */
export function destinationFault(
  tx: ReadTx,
  served: ServiceRoute,
  now: number,
): RouteFault | undefined {
  const { route, service } = served;
  if (!isAnswered(tx, { route: asServed(served), service }, now)) return undefined;
  if (!route.redirect) {
    const isReady =
      service.stopped || replicasOf(service.spec) === 0 || isAnswered(tx, served, now);
    return isReady ? undefined : pending('it redirects until a task is ready');
  }
  const waits = `its redirect waits for ${route.redirect}`;
  const own = routesOfHost(tx, route.redirect);
  const routes = own.length > 0 ? own : routesOfHost(tx, wildcardOf(route.redirect));
  const next = longestMatch(routes, route.stripPrefix ? '/' : route.path);
  // A host outside the swarm, unless the deploy has yet to add it.
  if (!next)
    return isUnderWay(findStack(tx, stackOf('service', service) ?? ''))
      ? pending(waits)
      : undefined;
  const status = next.route.tls !== 'off' && certificateStatus(tx, next.route.host, new Date(now));
  const fault = status && certificateFault(status);
  if (fault) return { ...fault, problem: `${waits}: ${fault.problem}` };
  const isLoop = claimOf(next).former?.redirect === route.host;
  return isLoop || !isAnswered(tx, next, now) ? pending(waits) : undefined;
}
