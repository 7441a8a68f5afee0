// A route that gains, loses or changes its redirect keeps its former destination until the new one answers.

import type { Route } from '../../../common/edge/routes/route.ts';
import { targetOf, withTarget } from '../../../common/edge/routes/target.ts';
import type { FormerDestination } from '../../../proto/gen/swarm/objects.ts';
import { isMoreOpen } from './access.ts';
import { claimOf, type ServiceRoute } from './hosts.ts';

const NO_TARGET = { port: 0, protocol: 'http', strippedPrefix: '', rewritesRedirects: false };

/** For a write that replaces `old` with `route`. */
export function formerDestination(old: ServiceRoute, route: Route): FormerDestination | undefined {
  const served = asServed(old);
  if (served.redirect === route.redirect) return undefined;
  if (served.redirect) return { redirect: served.redirect };
  // The tasks must not serve clients that their route refused.
  return isMoreOpen(route, served) ? undefined : { redirect: '', target: targetOf(served) };
}

/** The route as entry nodes get it. */
export function asServed(served: ServiceRoute): Route {
  const { former } = claimOf(served);
  if (!former) return served.route;
  const route = { ...served.route, redirect: former.redirect };
  return withTarget(route, former.target ?? NO_TARGET);
}
