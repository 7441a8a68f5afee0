import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { type Route, routeName } from '../../common/routes/route.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { claimsOfRoute } from '../model/routes/handovers.ts';
import { claimOf } from '../model/routes/hosts.ts';
import { newResponseCheck } from '../model/routes/response-check.ts';
import { type Ask, GRADES, type Subject } from '../response-checks/probe.ts';
import { servingSubject } from '../response-checks/targets.ts';
import type { ReadTx } from '../store/types.ts';

interface Comparison {
  readonly successor: Subject;
  readonly holder: Subject;
}

/** For each route that `service` is about to take, a task of either side. */
export function comparisonsOf(tx: ReadTx, service: Service, due: readonly Route[]): Comparison[] {
  if (!newResponseCheck(service)) return [];
  return due
    .filter((route) => claimOf({ route, service }).isTaking)
    .slice(0, ROUTE_LIMITS.probedRoutes.max)
    .flatMap((route) => {
      const [serving] = claimsOfRoute(tx, route);
      const holder = serving && serving.service.id !== service.id && servingSubject(tx, serving);
      const successor = servingSubject(tx, { route, service });
      return holder && successor ? { successor, holder } : [];
    });
}

/** The first route that the successor answers with an error, and the holder does not. Another site may well answer 404. */
export async function firstFailure(
  ask: Ask,
  comparisons: readonly Comparison[],
): Promise<string | undefined> {
  for (const { successor, holder } of comparisons) {
    const answer = await ask(successor);
    if (typeof answer !== 'object' || answer.grade !== GRADES.broken) continue;
    const control = await ask(holder);
    if (typeof control === 'object' && control.grade !== GRADES.broken)
      return `a request for ${routeName(successor.route)} got ${answer.text}`;
  }
  return undefined;
}
