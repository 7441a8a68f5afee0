import { matchesPath, type Route } from '../../../../common/edge/routes/route.ts';
import { failing, type RouteFault } from '../../../model/routes/fault.ts';
import { routesOfHost } from '../../../model/routes/hosts.ts';
import type { ReadTx } from '../../../store/types.ts';

/** Browsers follow no more. */
const REDIRECTS_MAX = 20;

/** Follows a request for `path` through the redirects that keep its path. */
export function redirectLoop(tx: ReadTx, start: Route, path = start.path): RouteFault | undefined {
  const hosts = [start.host];
  let route: Route | undefined = start;
  while (route?.redirect && !route.stripPrefix && hosts.length <= REDIRECTS_MAX) {
    const next: string = route.redirect;
    if (hosts.includes(next)) {
      return failing(
        `the redirects form a loop: ${[...hosts, next].join(' -> ')}`,
        'Give one of these routes a port instead of redirect.',
      );
    }
    hosts.push(next);
    route = routesOfHost(tx, next).findLast((one) => matchesPath(one.route.path, path))?.route;
  }
  return undefined;
}
