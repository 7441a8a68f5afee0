import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { predecessorOf } from '../../model/routes/handovers.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import type { ReadTx } from '../../store/types.ts';
import { type Ask, GRADES, type Subject } from '../../workloads/response-checks/probe.ts';
import { servingSubject } from '../../workloads/response-checks/targets.ts';

interface Comparison {
  readonly successor: Subject;
  readonly holder: Subject;
  readonly isSameRoute: boolean;
}

/** For each route that `service` is about to serve, a task of either side. */
export function comparisonsOf(tx: ReadTx, service: Service, due: readonly Route[]): Comparison[] {
  if (!newResponseCheck(service)) return [];
  return due.slice(0, ROUTE_LIMITS.probedRoutes.max).flatMap((route) => {
    const former = predecessorOf(tx, { route, service });
    const subject = former && servingSubject(tx, former);
    const successor = servingSubject(tx, { route, service });
    if (!former || !subject || !successor) return [];
    const isSameRoute = routeName(former.route) === routeName(route);
    return { successor, holder: { ...subject, route }, isSameRoute };
  });
}

/**
 * The first route that the successor answers worse than the holder. A 404 counts only for the same route:
 * a site may answer every path, and an API below it have no page at its root.
 */
export async function firstFailure(
  ask: Ask,
  comparisons: readonly Comparison[],
): Promise<string | undefined> {
  for (const { successor, holder, isSameRoute } of comparisons) {
    const answer = await ask(successor);
    const tolerated = isSameRoute ? GRADES.fine : GRADES.missing;
    if (typeof answer !== 'object' || answer.grade <= tolerated) continue;
    const control = await ask(holder);
    if (typeof control === 'object' && control.grade < answer.grade)
      return `a request for ${routeName(successor.route)} got ${answer.text}`;
  }
  return undefined;
}
