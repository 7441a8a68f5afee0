import type { VirtualHost } from '../../../proto/gen/swarm/routes.ts';
import { hostSourceOf, isPlain, servedCertificate } from '../../model/routes/host-certificate.ts';
import { routesOfHost } from '../../model/routes/hosts.ts';
import { asServed } from '../../model/routes/redirects.ts';
import type { ReadTx } from '../../store/types.ts';
import { withAbsorbedRoutes } from './absorbed.ts';
import { hostRouteOf } from './host-route.ts';

const PLAIN = { tls: 'off', hstsSeconds: 0, cert: undefined };

/** What entry nodes need to serve `host`; undefined if it has no route. */
export function virtualHostOf(tx: ReadTx, host: string): VirtualHost | undefined {
  const routes = routesOfHost(tx, host);
  if (routes.length === 0) return undefined;
  const { mode } = hostSourceOf(tx, host, routes);
  return {
    host,
    certificate: servedCertificate(tx, host, routes)?.pair,
    answersChallenges: mode === 'acme',
    routes: withAbsorbedRoutes(
      routes,
      routes.map(({ route, service }) => {
        const tls = isPlain(tx, route, routes) ? PLAIN : { tls: mode };
        return hostRouteOf(tx, { route: { ...asServed({ route, service }), ...tls }, service });
      }),
    ),
  };
}
