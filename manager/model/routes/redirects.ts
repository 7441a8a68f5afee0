// Redirects between hosts. A route that gains, loses or changes its redirect keeps its former destination until the new one answers.

import { type Route, routeName, wildcardOf } from '../../../common/edge/routes/route.ts';
import { longestMatch, targetOf, withTarget } from '../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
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

/** The loop that a request for `path` enters from `start`, as `a -> b -> a` from its first name in sort order. */
export function redirectLoop(
  routesOfHost: (host: string) => readonly { readonly route: Route }[],
  start: Route,
  path: string = start.path,
): string | undefined {
  const names: string[] = [];
  let route: Route | undefined = start;
  while (route?.redirect && names.length <= ROUTE_LIMITS.redirects.max) {
    // A stripped prefix shortens the path, which cannot go on for ever.
    if (route.stripPrefix && route.path !== '/') return undefined;
    const name = routeName(route);
    if (names.includes(name)) return loopText(names.slice(names.indexOf(name)));
    names.push(name);
    const own = routesOfHost(route.redirect);
    route = longestMatch(
      own.length > 0 ? own : routesOfHost(wildcardOf(route.redirect)),
      path,
    )?.route;
  }
  return undefined;
}

function loopText(names: readonly string[]): string {
  const first = names.indexOf(names.toSorted()[0] ?? '');
  return [...names.slice(first), ...names.slice(0, first + 1)].join(' -> ');
}
