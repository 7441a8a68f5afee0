import type { FastifyInstance, FastifyRequest } from 'fastify';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { notFoundHandler } from '../../api/http/errors.ts';
import { Filters } from '../../api/http/filters.ts';
import { readJson } from '../../api/http/json-body.ts';
import { type ByWildcard, splitPath } from '../../api/http/params.ts';
import type { SwarmNodeApi } from '../../api/index.ts';
import { isSwarmScoped } from '../../api/networks/create.ts';
import { knownNetworks, type ListedNetwork } from '../../api/networks/directory.ts';
import { NETWORK_FILTERS } from '../../api/routes/network/networks.ts';
import {
  type ClusterRouteComponents,
  contentOf,
  markUnreachable,
} from '../../node-rpc/call-route.ts';
import { ClusterCall, type NodeResponse } from '../../node-rpc/cluster-call.ts';
import { findOnNodes } from '../../node-rpc/locator.ts';
import { FULL_ID, namesToFilter, readReference } from '../../node-rpc/names.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { withFilters, withQuery } from '../../node-rpc/paths.ts';
import { proxyRequest } from '../../node-rpc/proxy.ts';
import { withFields } from '../placement/create-request.ts';

/** Every node has these; the manager's own represent them all. */
const PREDEFINED = ['bridge', 'host', 'none'];

interface Network {
  readonly Id: string;
  readonly Name: string;
  readonly Scope: string;
  readonly Containers?: Readonly<Record<string, object>>;
}

/** Finds a swarm network by name, ID or ID prefix. */
export function swarmNetwork(
  known: readonly ListedNetwork[],
  ref: string,
): ListedNetwork | undefined {
  const networks = known.filter(({ predefined, scope }) => scope === 'swarm' && !predefined);
  return (
    networks.find(({ id, name }) => id === ref || name === ref) ??
    networks.find(({ id }) => ref.length > 3 && id.startsWith(ref))
  );
}

/** Refers to a swarm network by ID, because a node may have a local network of the same name. */
async function readNetwork(own: SwarmNodeApi, { nodes }: ClusterCall, ref: string) {
  const read = readReference(ref, nodes);
  const known = read.nodes === nodes && swarmNetwork(await knownNetworks(own), ref);
  return known ? { nodes, name: known.id } : read;
}

/**
 * Serves swarm networks unchanged, and node-local networks as `NODE/NAME`. This manager makes all changes
 * to swarm networks: another would know neither the caller nor the audit record.
 */
export function networkRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get('/networks', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const filters = new Filters(request, NETWORK_FILTERS);
    const keys = NETWORK_FILTERS.filter((key) => key !== 'name');
    const path = withFilters(request, '/networks', { filters, keys });
    const { answers, unreachable } = await call.askAll({ path });
    markUnreachable(reply, unreachable);
    return filters.select(inCluster(answers, call.own), ({ Name }) =>
      filters.pattern('name', namesToFilter(Name)),
    );
  });

  app.post('/networks/create', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const json = await readJson(request);
    const { name, nodes } = readReference(json.string('Name'), call.nodes);
    const path = '/networks/create';
    if (nodes !== call.nodes) {
      const body = withFields(json, { Name: name });
      const node = isSwarmScoped(json) ? call.own : (nodes[0] as ClusterNode);
      return proxyRequest(call, reply, { node, path, body });
    }
    // Clients send `bridge` when their user named no driver.
    const driver = json.string('Driver') || 'overlay';
    if (!['bridge', 'overlay'].includes(driver)) {
      throw invalid(`a ${driver} network is node-local: name it NODE/${name}`);
    }
    const body = withFields(json, { Driver: 'overlay', Scope: 'swarm', Attachable: true });
    return proxyRequest(call, reply, { node: call.own, path, body });
  });

  app.post<ByWildcard>('/networks/*', async (request, reply) => {
    const { action, ref } = splitPath(request.params['*']);
    if (!['connect', 'disconnect'].includes(action)) return notFoundHandler(request, reply);
    const call = new ClusterCall(components, request);
    const json = await readJson(request);
    const { name, nodes } = await readNetwork(components.node, call, ref);
    const container = json.string('Container');
    const { id, node } = await components.locator.container(call, container);
    if (!nodes.includes(node)) {
      throw invalid(`container ${container} is on ${node.name}, but network ${ref} is not`);
    }
    const path = `/networks/${encodeURIComponent(name)}/${action}`;
    return proxyRequest(call, reply, { node, path, body: withFields(json, { Container: id }) });
  });

  app.get<ByWildcard>('/networks/*', async (request) => {
    const call = new ClusterCall(components, request);
    const holders = await holdersOf(components, call, request);
    const [first] = holders;
    const network = contentOf<Network>(first);
    if (network.Scope !== 'swarm') return inCluster([{ ...first, json: [network] }], undefined)[0];
    // Each node knows only its own containers. Omit load balancer endpoints, which clients cannot inspect.
    const containers = holders
      .flatMap((answer) => Object.entries(contentOf<Network>(answer).Containers ?? {}))
      .filter(([id]) => FULL_ID.test(id));
    return { ...network, Containers: Object.fromEntries(containers) };
  });

  app.delete<ByWildcard>('/networks/*', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const [{ node, json }] = await holdersOf(components, call, request);
    const { Id, Scope } = json as Network;
    return proxyRequest(call, reply, {
      node: Scope === 'swarm' ? call.own : node,
      path: `/networks/${Id}`,
    });
  });
}

/** The requested network from each node that has it, this node's first. */
async function holdersOf(
  { node: own }: ClusterRouteComponents,
  call: ClusterCall,
  request: FastifyRequest<ByWildcard>,
): Promise<[NodeResponse, ...NodeResponse[]]> {
  const text = request.params['*'];
  const { name, nodes } = await readNetwork(own, call, text);
  const path = withQuery(request, `/networks/${encodeURIComponent(name)}`);
  const found = await findOnNodes(call, path, `network ${text} not found`, nodes);
  const [first, ...others] = found.sort(
    (a, b) => Number(b.node === call.own) - Number(a.node === call.own),
  );
  const { Id } = first.json as Network;
  const ids = new Set(found.map(({ json }) => (json as Network).Id));
  if (ids.size > 1 && !PREDEFINED.includes(name)) {
    const all = found.map(({ node }) => `${node.name}/${name}`);
    throw conflict(`network ${name} is on ${ids.size} nodes: specify ${all.join(' or ')}`);
  }
  return [first, ...others.filter(({ json }) => (json as Network).Id === Id)];
}

/** Merges network lists. Swarm networks are taken from the manager `own`; other nodes only repeat them. */
export function inCluster(
  answers: readonly NodeResponse[],
  own: ClusterNode | undefined,
): Network[] {
  return answers.flatMap((answer) =>
    contentOf<Network[]>(answer).flatMap((network) => {
      if (network.Scope === 'swarm') return answer.node === own ? [network] : [];
      return [{ ...network, Name: `${answer.node.name}/${network.Name}` }];
    }),
  );
}
