// A host's certificate and its source. The record lags the routes by one write, so these functions
// read both. None depends on the time, which only `manager/edge/certificates/host-record.ts` considers.

import type { TlsMode } from '../../../../common/api/routes.ts';
import {
  defaultTlsMode,
  matchesPath,
  type Route,
  wildcardOf,
} from '../../../../common/edge/routes/route.ts';
import type { HostCertificate, IssuedCertificate } from '../../../../proto/gen/swarm/routes.ts';
import type { ReadTx } from '../../../store/types.ts';
import { owningStack } from '../../owners.ts';
import {
  claimOf,
  type HostTls,
  hostTlsOf,
  routesOf,
  routesOfHost,
  type ServiceRoute,
} from '../hosts.ts';
import { certificateIn } from './secret-certificate.ts';

type Routes = readonly ServiceRoute[];

export interface HostSource extends HostTls {
  /** No route names the source any more. A kept secret has no `cert`: the record has its copy. */
  readonly isKept?: boolean;
}

export function namesSource({ tls }: Pick<Route, 'tls'>): boolean {
  return tls !== '' && tls !== 'off';
}

/** What a route names, else what the host has kept, else the default. */
export function hostSourceOf(
  tx: ReadTx,
  host: string,
  routes: Routes = routesOfHost(tx, host),
): HostSource {
  const named = hostTlsOf(routes);
  if (named.mode === 'off' || routes.some(({ route }) => namesSource(route))) return named;
  const record = ownedRecord(tx, host, routes);
  const mode = record && keptMode(record, routes);
  return mode ? { mode, isKept: true } : named;
}

/** The host's record, if its routes have passed without a gap from the record's owners to `routes`. */
export function ownedRecord(tx: ReadTx, host: string, routes: Routes): HostCertificate | undefined {
  const record = tx.get('certificate', host);
  return record && isSuccessor(record, routes) ? record : undefined;
}

/** What entry nodes present for the host. */
export function servedCertificate(
  tx: ReadTx,
  host: string,
  routes: Routes = routesOfHost(tx, host),
): IssuedCertificate | undefined {
  const owned = ownedRecord(tx, host, routes);
  if (owned?.issued) return owned.issued;
  const { mode, cert } = hostTlsOf(routes);
  if (cert) return certificateIn(tx, cert).copy;
  if (owned || mode === 'off') return undefined;
  const record = tx.get('certificate', host);
  const issued = record && withoutSecret(record).issued;
  if (issued && !record.unusedSince) return issued;
  // Below feature level 4, only a service's previous spec remembers the secret that the host left.
  const left = routes
    .flatMap(({ service }) => routesOf(service.previousSpec))
    .find((route) => route.host === host && route.cert)?.cert;
  const bridge = left && certificateIn(tx, left).copy;
  const wildcard = wildcardRecord(tx, host, routes)?.issued;
  if (bridge || !wildcard) return bridge ?? issued;
  // Without a certificate of its own, the host gets the wildcard's from the proxy.
  return wildcard.secret && wildcard;
}

/** Whether the route is served without a redirect to HTTPS, and without HSTS. */
export function isPlain(tx: ReadTx, route: Route, routes: Routes): boolean {
  if (route.tls === 'off') return true;
  const owners = predecessorOf(tx, route.host, routes)?.owners ?? [];
  // Sorted by path, the longest matching prefix is the last.
  return owners.findLast(({ path }) => matchesPath(path, route.path))?.isPlain ?? false;
}

/** The record of the wildcard that served the host before it had routes of its own. */
export function wildcardRecord(
  tx: ReadTx,
  host: string,
  routes: Routes,
): HostCertificate | undefined {
  const record = host.startsWith('*') ? undefined : tx.get('certificate', wildcardOf(host));
  if (!record?.owners.length) return undefined;
  const since = (claims: Routes): number =>
    Math.min(...claims.map((claim) => claimOf(claim).since?.getTime() ?? 0));
  const current = routesOfHost(tx, record.id);
  if (current.length === 0) return isSuccessor(record, routes) ? record : undefined;
  return isSuccessor(record, current) && since(current) < since(routes) ? record : undefined;
}

/** The certificates that any owner of the host may use: their keys have never left the swarm. */
export function withoutSecret({
  issued,
  previous,
}: HostCertificate): Pick<HostCertificate, 'issued' | 'previous'> {
  return issued?.secret ? { issued: previous, previous: undefined } : { issued, previous };
}

function predecessorOf(tx: ReadTx, host: string, routes: Routes): HostCertificate | undefined {
  const owned = ownedRecord(tx, host, routes);
  if (owned || hostTlsOf(routes).cert) return owned;
  const record = tx.get('certificate', host);
  return record && !record.unusedSince ? undefined : wildcardRecord(tx, host, routes);
}

function isSuccessor({ owners }: HostCertificate, routes: Routes): boolean {
  return owners.some(({ serviceId, stack }) =>
    routes.some(
      (claim) =>
        claim.service.id === serviceId ||
        (owningStack('service', claim.service) ?? '') === stack ||
        // The route was handed over.
        claimOf(claim).rank > 0,
    ),
  );
}

/**
 * A route that drops its `tls` or `cert` asks for the default. One that goes asks for nothing. Nor can
 * one stack ask the clients of another to trust the internal CA.
 */
function keptMode(
  { id, owners, keptTls, issued }: HostCertificate,
  routes: Routes,
): TlsMode | undefined {
  const naming = owners.filter(namesSource);
  const isDropped = naming.some(({ serviceId, path }) =>
    routes.some(
      ({ route, service }) => service.id === serviceId && route.path === path && route.tls === '',
    ),
  );
  const isShared = new Set(routes.map(({ service }) => owningStack('service', service))).size > 1;
  const isEnded = isDropped && !(isShared && defaultTlsMode(id) === 'internal');
  const mode = (isEnded ? undefined : naming[0]?.tls) ?? keptTls;
  return mode === 'secret' && !issued?.secret ? undefined : (mode as TlsMode | undefined);
}
