import type { FastifyRequest } from 'fastify';
import { isSwarmError } from '../../../../common/base/errors.ts';
import type { RouteGroup } from '../../components.ts';
import { endpointSettingsFromApi } from '../../convert/engine/container-create.ts';
import { networkViewToApi } from '../../convert/engine/local-network.ts';
import { Filters } from '../../http/filters.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { setWarnings } from '../../http/warnings.ts';
import { warnOfIgnoredFields } from '../../ignored-fields.ts';
import { createNetwork } from '../../networks/create.ts';
import {
  findNetwork,
  knownNetworks,
  type ListedNetwork,
  listNetworks,
} from '../../networks/directory.ts';
import { enlargeNetwork } from '../../networks/enlarge.ts';
import { DisconnectedLoadBalancers } from '../../networks/load-balancers.ts';
import { PRUNE_FILTERS, pruneNetworks } from '../../networks/prune.ts';
import { removeNetwork } from '../../networks/remove.ts';
import { networkStatus } from '../../networks/usage.ts';
import type { SwarmNodeApi } from '../../node-api.ts';

export const NETWORK_FILTERS = ['dangling', 'driver', 'id', 'label', 'name', 'scope', 'type'];
const WORDS = { type: ['builtin', 'custom'] };

export const networkRoutes: RouteGroup = (app, components) => {
  const { node } = components;
  const loadBalancers = new DisconnectedLoadBalancers((id) => node.netdriver.inspect(id));

  app.get('/networks', async (request) => {
    const filters = new Filters(request, NETWORK_FILTERS, WORDS);
    const networks = await listNetworks(node);
    return filters.select(networks, (network) => matches(filters, network)).map(({ json }) => json);
  });

  app.get<ById>('/networks/:id', async (request) => inspect(node, loadBalancers, request));

  app.post('/networks/create', async (request, reply) => {
    const { id, warning } = await createNetwork(components, request, await readJson(request));
    return reply.code(201).send({ Id: id, Warning: warning });
  });

  app.post<ById>('/networks/:id/connect', async (request, reply) => {
    const body = await readJson(request);
    warnOfIgnoredFields(reply, 'POST /networks/{id}/connect', body);
    const settings = endpointSettingsFromApi(body.object('EndpointConfig'));
    const { id, name } = await identify(node, request.params.id);
    await node.engine.connectNetwork(id, body.string('Container'), settings, name);
    return reply.send();
  });

  app.post<ById>('/networks/:id/disconnect', async (request, reply) => {
    const body = await readJson(request);
    warnOfIgnoredFields(reply, 'POST /networks/{id}/disconnect', body);
    const network = await identify(node, request.params.id);
    const container = body.string('Container');
    try {
      await node.engine.disconnectNetwork(network.id, container, network.name);
    } catch (error) {
      const isForced = isSwarmError(error, 'SWM_NOT_FOUND') && body.boolean('Force');
      if (!isForced || network.name === undefined || !loadBalancers.disconnect(network, container))
        throw error;
      setWarnings(reply, [
        `${container} is a load balancer: it serves as long as the network is used`,
      ]);
    }
    return reply.send();
  });

  app.post<ById>('/networks/:id/enlarge', async (request) => {
    const body = await readJson(request);
    return enlargeNetwork(node, request, request.params.id, body.string('Subnet'));
  });

  app.post('/networks/prune', async (request) => {
    const filters = new Filters(request, PRUNE_FILTERS);
    return { NetworksDeleted: await pruneNetworks(components, request, filters) };
  });

  app.delete<ById>('/networks/:id', async (request, reply) => {
    await removeNetwork(
      components,
      request,
      findNetwork(await knownNetworks(node), request.params.id),
    );
    return reply.code(204).send();
  });
};

async function inspect(
  node: SwarmNodeApi,
  loadBalancers: DisconnectedLoadBalancers,
  request: FastifyRequest<ById>,
) {
  const query = new Query(request);
  const scope = query.string('scope');
  // With the scope `swarm` the CLI asks for the network that a service is to have.
  const inScope = (await knownNetworks(node)).filter(
    (network) => scope === '' || network.scope === scope,
  );
  const network = findNetwork(inScope, request.params.id);
  const verbose = query.flag('verbose');
  const view = loadBalancers.view(network);
  const status = node.manager?.readLocal((tx) => networkStatus(tx, network.id, verbose));
  return {
    ...network.json,
    ...(view ? networkViewToApi(view, verbose, network.json['IPAM'] as object) : {}),
    ...(status ? { Status: status } : {}),
  };
}

/**
 * The ID and name, if this node knows them. A worker may be asked for a network of the swarm that it has
 * never seen, and leaves the name to the managers.
 */
async function identify(
  node: SwarmNodeApi,
  ref: string,
): Promise<ListedNetwork | { id: string; name?: undefined }> {
  const networks = await listNetworks(node);
  const isKnown = networks.some(
    ({ id, name }) => id === ref || name === ref || (ref.length > 3 && id.startsWith(ref)),
  );
  return isKnown || node.manager ? findNetwork(networks, ref) : { id: ref };
}

function matches(filters: Filters, network: ListedNetwork): boolean {
  const isCustom = !network.predefined;
  const isDangling = isCustom && !network.inUse;
  return (
    filters.pattern('id', [network.id]) &&
    filters.pattern('name', [network.name]) &&
    filters.is('driver', network.driver) &&
    filters.is('scope', network.scope) &&
    filters.is('type', isCustom ? 'custom' : 'builtin') &&
    filters.labels('label', network.labels) &&
    (filters.boolean('dangling') ?? isDangling) === isDangling
  );
}
