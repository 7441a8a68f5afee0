import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { predecessorOf } from '../../model/routes/handovers.ts';
import { claimOf } from '../../model/routes/hosts.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import type { ReadTx } from '../../store/types.ts';
import { servingSubject } from '../../workloads/response-checks/comparisons.ts';
import type { Comparison } from '../../workloads/response-checks/probe-check.ts';

/** For each route that `service` is about to serve, a task of either side. */
export function comparisonsOf(tx: ReadTx, service: Service, due: readonly Route[]): Comparison[] {
  if (!newResponseCheck(service)) return [];
  return due.slice(0, ROUTE_LIMITS.probedRoutes.max).flatMap((route) => {
    if (claimOf({ route, service }).skipsProbe) return [];
    const former = predecessorOf(tx, { route, service });
    const subject = former && servingSubject(tx, former);
    const successor = servingSubject(tx, { route, service });
    if (!former || !subject || !successor) return [];
    const mayLackPage = routeName(former.route) !== routeName(route);
    return { route, subject: successor, controls: [{ ...subject, route }], mayLackPage };
  });
}
