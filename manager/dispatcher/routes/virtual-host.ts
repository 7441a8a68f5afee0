import type { KeyPair, RouteSecret, VirtualHost } from '../../../proto/gen/swarm/routes.ts';
import {
  hostTlsOf,
  routesOf,
  routesOfHost,
  type ServiceRoute,
  tlsModeOf,
} from '../../model/routes/hosts.ts';
import { certificateIn } from '../../model/routes/secret-certificate.ts';
import type { ReadTx } from '../../store/types.ts';
import { hostRouteOf } from './host-route.ts';

/** What entry nodes need to serve `host`; undefined if it has no route. */
export function virtualHostOf(tx: ReadTx, host: string): VirtualHost | undefined {
  const routes = routesOfHost(tx, host);
  if (routes.length === 0) return undefined;
  const tls = hostTlsOf(routes);
  return {
    host,
    certificate: tls.mode === 'off' ? undefined : keyPairOf(tx, host, routes),
    answersChallenges: tls.mode === 'acme',
    routes: routes.map(({ route, service }) =>
      hostRouteOf(tx, { route: { ...route, tls: tlsModeOf(route, tls) }, service }),
    ),
  };
}

function keyPairOf(tx: ReadTx, host: string, routes: readonly ServiceRoute[]): KeyPair | undefined {
  const { cert } = hostTlsOf(routes);
  if (cert) return keyPairIn(tx, cert);
  const issued = tx.get('certificate', host)?.issued?.pair;
  if (issued) return issued;
  // A host that leaves tls=secret keeps that certificate until its first one is issued.
  const previous = routes
    .flatMap(({ service }) => routesOf(service.previousSpec))
    .find((route) => route.host === host && route.cert)?.cert;
  return previous && keyPairIn(tx, previous);
}

function keyPairIn(tx: ReadTx, cert: RouteSecret): KeyPair | undefined {
  const secret = tx.get('secret', cert.id);
  return secret && certificateIn(secret).pair;
}
