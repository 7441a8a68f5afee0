import type { TlsMode } from '../../../common/api/routes.ts';
import { defaultTlsMode, type Route, routeName } from '../../../common/edge/routes/route.ts';
import { routeSecrets } from '../../../common/edge/routes/secrets.ts';
import { RouteClaim, type Service } from '../../../proto/gen/swarm/objects.ts';
import type { RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

const NO_CLAIM = RouteClaim.fromPartial({});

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

/** Every service's routes of a host. While a deploy hands a route over, two services have it. */
export function claimsOfHost(tx: ReadTx, host: string): ServiceRoute[] {
  return tx.find('service', { routeHost: host }).flatMap((service) =>
    routesOf(service.spec)
      .filter((route) => route.host === host)
      .map((route) => ({ route, service })),
  );
}

export function claimOf({ route, service }: ServiceRoute): RouteClaim {
  const name = routeName(route);
  return service.routeClaims?.claims.find((one) => one.route === name) ?? NO_CLAIM;
}

/** A host's routes, sorted by path. The service that had a route first serves it until it releases it. */
export function routesOfHost(tx: ReadTx, host: string): ServiceRoute[] {
  const byPath = new Map<string, ServiceRoute>();
  for (const claim of claimsOfHost(tx, host)) {
    const other = byPath.get(claim.route.path);
    if (!other || claimOf(claim).rank < claimOf(other).rank) byPath.set(claim.route.path, claim);
  }
  return [...byPath.values()].sort((a, b) => (a.route.path < b.route.path ? -1 : 1));
}

/** What the routes of one host, sorted by path, ask for. `hostSourceOf` also knows what the host keeps. */
export function hostTlsOf(routes: readonly ServiceRoute[]): HostTls {
  const secure = routes.map(({ route }) => route).filter(({ tls }) => tls !== 'off');
  const explicit = secure.find(({ tls }) => tls !== '');
  if (explicit) return { mode: explicit.tls as TlsMode, cert: explicit.cert };
  return { mode: secure[0] ? defaultTlsMode(secure[0].host) : 'off' };
}

export function tlsModeOf(route: Route, host: HostTls): TlsMode {
  return route.tls === 'off' ? 'off' : host.mode;
}

function hostsOf({ spec }: Service): string[] {
  return routesOf(spec).map(({ host }) => host);
}
