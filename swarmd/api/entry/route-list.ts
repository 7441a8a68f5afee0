import type { Steps } from '../../../common/async/time-slices.ts';
import type { ApiCertificate, ApiRoute } from '../../../common/docker/api-routes.ts';
import { formatRoute } from '../../../common/routes/format.ts';
import { routeName, type TlsMode } from '../../../common/routes/route.ts';
import {
  certificateStatus,
  entryListenersOf,
  entryStatus,
  hostTlsOf,
  owningStack,
  type ReadTx,
  routedHosts,
  routeStatus,
  routesOfHost,
  type ServiceRoute,
  tlsModeOf,
} from '../../../manager/index.ts';

/** Sorted by host and path. `tx` is a view of the committed state, which outlasts a time slice. */
export function* listRoutes(
  tx: ReadTx,
  now: Date,
  isWanted: (route: ServiceRoute) => boolean = () => true,
): Steps<ApiRoute[]> {
  const entry = entryStatus(tx);
  const list: ApiRoute[] = [];
  for (const host of [...routedHosts(tx)].sort()) {
    const routes = routesOfHost(tx, host);
    const tls = hostTlsOf(routes);
    for (const target of routes.filter(isWanted)) {
      const { route, service } = target;
      const mode = tlsModeOf(route, tls);
      list.push({
        Name: routeName(route),
        Host: host,
        Path: route.path,
        Port: route.port,
        URL: originOf(tx, host, mode) + route.path,
        TLS: mode,
        Spec: formatRoute(route),
        ServiceID: service.id,
        ServiceName: service.spec?.annotations?.name ?? '',
        Stack: owningStack('service', service) ?? '',
        ...routeStatus(tx, target, now, entry),
      });
      yield;
    }
    yield;
  }
  return list;
}

export function* listCertificates(
  tx: ReadTx,
  now: Date,
  hosts: Iterable<string> = routedHosts(tx),
): Steps<ApiCertificate[]> {
  const list: ApiCertificate[] = [];
  for (const host of [...new Set(hosts)].sort()) {
    const certificate = certificateStatus(tx, host, now);
    if (certificate) list.push(certificate);
    yield;
  }
  return list;
}

function originOf(tx: ReadTx, host: string, mode: TlsMode): string {
  const { httpPort, httpsPort } = entryListenersOf(tx);
  const [scheme, port, usual] = mode === 'off' ? ['http', httpPort, 80] : ['https', httpsPort, 443];
  return `${scheme}://${host}${port === usual ? '' : `:${port}`}`;
}
