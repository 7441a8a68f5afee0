import type { ApiCertificate, ApiRoute, TlsMode } from '../../../common/api/routes.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { formatRoute } from '../../../common/edge/routes/format.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import {
  certificateStatus,
  claimOf,
  claimsOfHost,
  destinationFault,
  entryListenersOf,
  entryStatus,
  hostSourceOf,
  isDown,
  isRestricted,
  nodeName,
  owningStack,
  predecessorOf,
  type ReadTx,
  routedHosts,
  routeStatus,
  routesOfHost,
  type ServiceRoute,
  tlsModeOf,
} from '../../../manager/index.ts';

const DOWN_NODES_MAX = 10;

/** Sorted by host and path. `tx` is a view of the committed state, which outlasts a time slice. */
export function* listRoutes(
  tx: ReadTx,
  now: Date,
  isWanted: (route: ServiceRoute) => boolean = () => true,
  withSuccessors = false,
): Steps<ApiRoute[]> {
  const entry = entryStatus(tx);
  const down = entry.nodes
    .filter(isDown)
    .slice(0, DOWN_NODES_MAX)
    .map(({ id }) => nodeName(tx, id));
  const list: ApiRoute[] = [];
  for (const host of [...routedHosts(tx)].sort()) {
    const routes = routesOfHost(tx, host);
    const tls = hostSourceOf(tx, host, routes);
    const holderOf = ({ route }: ServiceRoute) =>
      routes.find((one) => one.route.path === route.path)?.service;
    const successors = (withSuccessors ? claimsOfHost(tx, host) : []).filter(
      (one) => claimOf(one).isTaking && holderOf(one)?.id !== one.service.id,
    );
    for (const target of [...routes, ...successors].filter(isWanted)) {
      const { route, service } = target;
      const status = routeStatus(tx, target, now, entry);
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
        ...(successors.includes(target)
          ? handoverStatus(status, target, holderOf(target))
          : claimOf(target).hasStandIn
            ? handoverStatus(status, target, predecessorOf(tx, target)?.service)
            : status),
        ...(claimOf(target).former && formerStatus(tx, target, now)),
        ...(isRestricted(route) && down.length > 0 && { DownNodes: down }),
      });
      yield;
    }
    yield;
  }
  return list;
}

function formerStatus(
  tx: ReadTx,
  target: ServiceRoute,
  now: Date,
): Pick<ApiRoute, 'State' | 'Message'> {
  const { problem = 'its new destination is being loaded', isPending = true } =
    destinationFault(tx, target, now.getTime()) ?? {};
  return {
    State: isPending ? 'pending' : 'failing',
    Message: `it is served as before: ${problem}`,
  };
}

function handoverStatus<T extends Pick<ApiRoute, 'State' | 'Message'>>(
  status: T,
  successor: ServiceRoute,
  holder: ServiceRoute['service'] | undefined,
): T {
  if (!holder) return status;
  const note = `service ${holder.spec?.annotations?.name} serves it until the handover`;
  const { handoverFailure } = claimOf(successor);
  if (handoverFailure) {
    const advice =
      'See the logs of the service. To check another path, give the route the option check=PATH. If that answer is intended, update or deploy the service with --skip-response-check.';
    return { ...status, State: 'failing', Message: `${note}: ${handoverFailure}. ${advice}` };
  }
  if (status.State === 'serving') return { ...status, State: 'pending', Message: note };
  return { ...status, Message: `${note}: ${status.Message}` };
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
