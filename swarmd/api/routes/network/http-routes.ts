import type { FastifyRequest } from 'fastify';
import type { ApiCertificateRoot, ApiRouteConfig } from '../../../../common/api/routes.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { parseRouteName } from '../../../../common/edge/routes/address.ts';
import { TLS_MODES } from '../../../../common/edge/routes/route.ts';
import {
  owningStack,
  type ReadTx,
  routeConfigOf,
  type ServiceRoute,
} from '../../../../manager/index.ts';
import { annotate } from '../../audit/annotations.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import {
  describeRouteConfig,
  routeConfigFromApi,
  routeConfigToApi,
} from '../../convert/route-config.ts';
import { awaitLoaded } from '../../entry/await-loaded.ts';
import { withNodes } from '../../entry/node-stats.ts';
import { localProxies } from '../../entry/proxies.ts';
import { listCertificates, listRoutes } from '../../entry/route-list.ts';
import { requireManager } from '../../guards.ts';
import { Filters } from '../../http/filters.ts';
import { readJson } from '../../http/json-body.ts';
import { sendList } from '../../http/json-list.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { setWarnings } from '../../http/warnings.ts';

const ROUTE_WORDS = { state: ['serving', 'pending', 'failing'], tls: TLS_MODES };
const CERTIFICATE_WORDS = {
  state: ['valid', 'pending', 'failing', 'expiring', 'expired'],
  tls: TLS_MODES,
};

/** HTTP routes, their settings and their certificates. Reads work without a quorum, as the proxies do. */
export const httpRoutes: RouteGroup = (app, components) => {
  const { node, clock } = components;
  const view = (): Promise<ReadTx> => requireManager(node).readLatest((tx) => tx);
  const control = (request: FastifyRequest) => controlFor(requireManager(node), request);

  app.get('/routes', async (request, reply) => {
    const filters = new Filters(request, ['host', 'service', 'stack', 'state', 'tls'], ROUTE_WORDS);
    if (new Query(request).flag('loaded'))
      await awaitLoaded(requireManager(node), request, filters);
    const tx = await view();
    // A command that waits for its own routes must see those that it is still taking.
    const isByOwner = ['service', 'stack'].some((key) => filters.values(key).length > 0);
    const steps = listRoutes(tx, new Date(clock.now()), routeFilter(filters), isByOwner);
    let routes = await new TimeSlices(components, 'api: routes').run(steps);
    if (new Query(request).flag('nodes')) {
      const proxies = components.entryProxies?.(request) ?? localProxies(node);
      routes = await withNodes({ ...components, proxies, signal: clientSignal(reply) }, tx, routes);
    }
    return sendList(reply, components, routes, matching(filters));
  });

  app.get('/routes/config', async (): Promise<ApiRouteConfig> => routeConfigToApi(await view()));

  app.post('/routes/config', async (request, reply): Promise<ApiRouteConfig> => {
    const manager = requireManager(node);
    const body = await readJson(request);
    const update = routeConfigFromApi(body);
    annotate(request, { Detail: describeRouteConfig(body) });
    setWarnings(reply, (await control(request).updateRouteConfig(update)).warnings);
    return manager.readLocal(routeConfigToApi);
  });

  app.get('/certificates', async (request, reply) => {
    const filters = new Filters(request, ['host', 'state', 'tls'], CERTIFICATE_WORDS);
    const steps = listCertificates(await view(), new Date(clock.now()), hostsIn(filters));
    const certificates = await new TimeSlices(components, 'api: certificates').run(steps);
    return sendList(reply, components, certificates, matching(filters));
  });

  app.get('/certificates/root', async (request): Promise<ApiCertificateRoot> => {
    const stored = routeConfigOf(await view()).internalCa?.chainPem;
    return { PEM: stored ?? (await control(request).internalRoot({})).pem };
  });

  app.post<ByName>('/certificates/:name/renew', async (request, reply) => {
    await control(request).renewCertificate({ host: request.params.name });
    return reply.code(204).send();
  });
};

function hostsIn(filters: Filters): Set<string> | undefined {
  const hosts = filters.values('host').map((text) => parseRouteName(text).host);
  return hosts.length > 0 ? new Set(hosts) : undefined;
}

function routeFilter(filters: Filters): (route: ServiceRoute) => boolean {
  const hosts = hostsIn(filters);
  return ({ route, service }) =>
    (hosts?.has(route.host) ?? true) &&
    filters.anyOf('service', [
      service.id,
      service.id.slice(0, 12),
      service.spec?.annotations?.name ?? '',
    ]) &&
    filters.is('stack', owningStack('service', service) ?? '');
}

function matching(filters: Filters): (item: { State: string; TLS: string }) => object | undefined {
  return (item) =>
    filters.is('state', item.State) && filters.is('tls', item.TLS) ? item : undefined;
}
