import { isDeepStrictEqual } from 'node:util';
import { defaultTlsMode, type Route, type TlsMode } from '../../../common/routes/route.ts';
import { routeSecrets } from '../../../common/routes/secrets.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

export interface ServiceRoute {
  readonly route: Route;
  readonly service: Service;
}

/** Where a host's one certificate comes from. */
export interface HostTls {
  readonly mode: TlsMode;
  readonly cert?: RouteSecret | undefined;
}

export function routesOf(spec: ServiceSpec | undefined): readonly Route[] {
  return spec?.routing?.routes ?? [];
}

export function routeSecretsOf(spec: ServiceSpec | undefined): RouteSecret[] {
  return routesOf(spec).flatMap(routeSecrets);
}

export function routedHosts(tx: ReadTx): Set<string> {
  return new Set(tx.find('service', { hasRoutes: true }).flatMap(hostsOf));
}

/** The hosts whose routes or certificate a change may affect. */
export function changedHosts(change: StoreChange): string[] {
  if (change.kind === 'certificate') return [change.object.id];
  if (change.kind !== 'service') return [];
  return [...hostsOf(change.object), ...(change.type === 'update' ? hostsOf(change.old) : [])];
}

/**
 * A host's routes, sorted by path. While a deploy hands a route over, two services have it: the
 * older one keeps serving it until it lets go.
 */
export function routesOfHost(tx: ReadTx, host: string): ServiceRoute[] {
  const age = ({ meta }: Service) => meta?.createdAt?.getTime() ?? 0;
  const services = [...tx.find('service', { routeHost: host })].sort(
    (a, b) => age(a) - age(b) || (a.id < b.id ? -1 : 1),
  );
  const byPath = new Map<string, ServiceRoute>();
  for (const service of services) {
    for (const route of routesOf(service.spec)) {
      if (route.host === host && !byPath.has(route.path))
        byPath.set(route.path, { route, service });
    }
  }
  return [...byPath.values()].sort((a, b) => (a.route.path < b.route.path ? -1 : 1));
}

/** `routes` are those of one host, sorted by path. The first that names a source decides. */
export function hostTlsOf(routes: readonly ServiceRoute[]): HostTls {
  const secure = routes.map(({ route }) => route).filter(({ tls }) => tls !== 'off');
  const explicit = secure.find(({ tls }) => tls !== '');
  if (explicit) return { mode: explicit.tls as TlsMode, cert: explicit.cert };
  return { mode: secure[0] ? defaultTlsMode(secure[0].host) : 'off' };
}

/** The port of the tasks that lack the route's, while an update changes it; 0 if there is none. */
export function previousPortOf({ route, service }: ServiceRoute): number {
  const previous = routesOf(service.previousSpec).find(
    ({ host, path }) => host === route.host && path === route.path,
  );
  if (!previous || previous.port === route.port) return 0;
  // The old port must not be served with fewer restrictions than it had.
  const keepsAuth = !previous.basicAuth || previous.basicAuth.name === route.basicAuth?.name;
  const keepsRanges = previous.allow.length === 0 || isDeepStrictEqual(previous.allow, route.allow);
  return keepsAuth && keepsRanges ? previous.port : 0;
}

export function tlsModeOf(route: Route, host: HostTls): TlsMode {
  return route.tls === 'off' ? 'off' : host.mode;
}

function hostsOf({ spec }: Service): string[] {
  return routesOf(spec).map(({ host }) => host);
}
