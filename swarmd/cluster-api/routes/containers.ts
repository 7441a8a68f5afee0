import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { endsWithin } from '../../../common/async/deadline.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { taskName } from '../../../manager/index.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { annotate } from '../../api/audit/annotations.ts';
import { Filters } from '../../api/http/filters.ts';
import { readJson } from '../../api/http/json-body.ts';
import { type ByWildcard, splitPath } from '../../api/http/params.ts';
import { Query } from '../../api/http/query.ts';
import { knownNetworks, type ListedNetwork } from '../../api/networks/directory.ts';
import { CONTAINER_FILTERS, CONTAINER_WORDS } from '../../api/routes/containers/filters.ts';
import {
  type ClusterRouteComponents,
  contentOf,
  markUnreachable,
} from '../../node-rpc/call-route.ts';
import { ClusterCall, type UnreachableNode } from '../../node-rpc/cluster-call.ts';
import { namesToFilter, nodesNamed } from '../../node-rpc/names.ts';
import { withFilters, withQuery } from '../../node-rpc/paths.ts';
import { proxyRequest } from '../../node-rpc/proxy.ts';
import { type Candidate, candidatesOf } from '../candidates.ts';
import { ensureImage } from '../images/resolve.ts';
import {
  type ContainerSummary,
  inspectedInCluster,
  lostContainer,
  newest,
  sampleInCluster,
  summaryInCluster,
} from '../merge/containers.ts';
import { readCreateRequest } from '../placement/create-request.ts';
import { placeWithVolumes, refuseAmbiguous, refuseIngressPorts } from '../placement/placement.ts';
import { withVolumeRecords } from '../placement/volume-records.ts';
import { swarmNetwork } from './networks.ts';
import { ensureVolumes } from './volumes.ts';

/** How long a creation may block the next one if its node does not respond. */
const CREATE_LOCK_TIMEOUT_MS = 5_000;

/** Lists the containers of all nodes, and proxies requests for one container to its node. */
export function containerRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  const { locator } = components;
  const locate = async (call: ClusterCall, request: FastifyRequest, ref: string) => {
    const found = await locator.container(call, ref);
    annotate(request, { Object: `${found.node.name}/${found.name}` });
    return found;
  };
  // Serialise creations, so that each placement sees the previous one.
  const creation = new Semaphore(1);

  app.get('/containers/json', (request, reply) => list(components, request, reply));

  app.post('/containers/create', async (request, reply) => {
    let created: Promise<void> | undefined;
    await creation.run(async () => {
      created = create(components, request, reply);
      await endsWithin(components.clock, CREATE_LOCK_TIMEOUT_MS, created);
    });
    return created;
  });

  app.get<ByWildcard>('/containers/*', async (request, reply) => {
    const { ref, action } = splitPath(request.params['*']);
    const call = new ClusterCall(components, request);
    const { id, node } = await locate(call, request, ref);
    const path = withQuery(request, `/containers/${id}/${action}`);
    if (action === 'stats') {
      const rewrite = (sample: object) => sampleInCluster(sample, node);
      return proxyRequest(call, reply, { node, path, rewrite });
    }
    if (action !== 'json') return proxyRequest(call, reply, { node, path });
    return inspectedInCluster(contentOf(await call.ask(node, { path })), node);
  });

  app.route<ByWildcard>({
    method: ['HEAD', 'POST', 'PUT'],
    url: '/containers/*',
    async handler(request, reply) {
      const { ref, action } = splitPath(request.params['*']);
      const call = new ClusterCall(components, request);
      const { id, node } = await locate(call, request, ref);
      if (action === 'rename') await checkNewName(call, request);
      // For the audit record, which has the command.
      if (action === 'exec') await readJson(request);
      const path = withQuery(request, `/containers/${id}/${action}`);
      return proxyRequest(call, reply, { node, path });
    },
  });

  app.delete<ByWildcard>('/containers/*', async (request, reply) => {
    if (new Query(request).flag('link')) {
      throw invalid('links cannot be removed through the cluster API: use the API of their node');
    }
    const call = new ClusterCall(components, request);
    const { id, node } = await locate(call, request, request.params['*']);
    return proxyRequest(call, reply, { node, path: withQuery(request, `/containers/${id}`) });
  });

  app.route<{ Params: { id: string; '*': string } }>({
    method: ['GET', 'POST'],
    url: '/exec/:id/*',
    async handler(request, reply) {
      const call = new ClusterCall(components, request);
      const { id, node } = await locator.exec(call, request.params.id);
      const path = withQuery(request, `/exec/${id}/${request.params['*']}`);
      return proxyRequest(call, reply, { node, path });
    },
  });
}

async function list(
  components: ClusterRouteComponents,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<object[]> {
  const call = new ClusterCall(components, request);
  const query = new Query(request);
  const filters = new Filters(request, [...CONTAINER_FILTERS, 'node'], CONTAINER_WORDS);
  const since = await creations(components, call, filters.values('since'));
  const before = await creations(components, call, filters.values('before'));
  const limit = Math.max(query.integer('limit') ?? 0, 0);
  const keys = CONTAINER_FILTERS.filter((key) => !COMPARED_HERE.includes(key));
  const path = new URL(withFilters(request, 'http://d/containers/json', { filters, keys }));
  if (limit > 0 && COMPARED_HERE.some((key) => filters.has(key))) {
    // The limit applies after filtering, and implies containers of every state.
    path.searchParams.delete('limit');
    path.searchParams.set('all', '1');
  }
  const named = filters.values('node').flatMap((name) => nodesNamed(name, call.nodes));
  const nodes = named.length > 0 ? named : call.nodes;
  const { answers, unreachable } = await call.askAll(
    { path: `${path.pathname}${path.search}` },
    nodes,
  );
  markUnreachable(reply, unreachable);
  const found = answers.flatMap((answer) =>
    contentOf<ContainerSummary[]>(answer).map((one) => summaryInCluster(one, answer.node)),
  );
  // Filters cannot be evaluated for containers on unreachable nodes.
  const lost = CONTAINER_FILTERS.some((key) => filters.has(key))
    ? []
    : lostContainers(call, unreachable);
  const chosen = filters.select(
    [...found, ...lost],
    ({ Created, Id, Names }) =>
      filters.pattern('name', Names.flatMap(namesInList)) &&
      since.every(({ id, at }) => Created >= at && Id !== id) &&
      before.every(({ id, at }) => Created <= at && Id !== id),
  );
  return newest(chosen, limit);
}

/** Filters that the manager applies: a node knows neither `NODE/` names nor other nodes' containers. */
const COMPARED_HERE = ['before', 'name', 'since'];

/** The spellings of `/NODE/NAME` that a filter may match. */
function namesInList(name: string): string[] {
  return namesToFilter(name.slice(1)).flatMap((one) => [one, `/${one}`]);
}

/** When the containers were created, in seconds. */
function creations(
  { locator }: ClusterRouteComponents,
  call: ClusterCall,
  refs: readonly string[],
): Promise<{ id: string; at: number }[]> {
  return Promise.all(
    refs.map(async (ref) => {
      const { id, node } = await locator.container(call, ref);
      const answer = await call.ask(node, { path: `/containers/${id}/json` });
      const { Created } = contentOf<{ Created: string }>(answer);
      return { id, at: Math.floor(Date.parse(Created) / 1_000) };
    }),
  );
}

function lostContainers({ manager }: ClusterCall, unreachable: readonly UnreachableNode[]) {
  return manager.readLocal((tx) =>
    unreachable.flatMap(({ node }) =>
      tx
        .find('task', { nodeId: node.id })
        .filter(({ status }) => status?.state === TaskState.RUNNING && status.container)
        .map((task) => lostContainer(task, taskName(task), node)),
    ),
  );
}

async function create(
  components: ClusterRouteComponents,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<void> {
  const call = new ClusterCall(components, request);
  const query = new Query(request);
  const [name = '', nodeName = ''] = query
    .string('name')
    .replace(/^\//, '')
    .split('/')
    .toReversed();
  const [candidates, networks] = await Promise.all([
    candidatesOf(call),
    knownNetworks(components.node),
  ]);
  const { placement, body } = await readCreateRequest(await readJson(request), nodeName, {
    ownId: call.own.id,
    containers: candidates.flatMap(({ facts }) => facts?.containers ?? []),
    locate: (ref) => components.locator.container(call, ref),
    everywhere: (ref) => nameEverywhere(ref, networks, candidates),
  });
  refuseTaken(name, candidates);
  call.manager.readLocal((tx) => refuseIngressPorts(tx, placement.ports));
  const recorded = call.manager.readLocal((tx) =>
    withVolumeRecords(tx, placement.volumes, candidates),
  );
  refuseAmbiguous(placement, recorded);
  const node = withinPatternLimit('placement rules', () => placeWithVolumes(placement, recorded));
  await ensureImage(call, placement.image, node, candidates);
  await ensureVolumes(call, placement.volumes, node, recorded);
  if (name) annotate(request, { Object: `${node.name}/${name}` });
  const asked = new URLSearchParams({ name, platform: query.string('platform') });
  await proxyRequest(call, reply, { node, path: `/containers/create?${asked}`, body });
}

/**
 * The reference that resolves on every node to the swarm network or predefined network `ref`.
 * Undefined if `ref` is neither.
 */
function nameEverywhere(
  ref: string,
  networks: readonly ListedNetwork[],
  candidates: readonly Candidate[],
): string | undefined {
  const isOnEach = networks.some(({ name, predefined }) => predefined && name === ref);
  if (isOnEach || ['', 'default'].includes(ref)) return ref;
  const network = swarmNetwork(networks, ref);
  if (!network) return undefined;
  // A node would resolve the name to a local network of the same name.
  const isTaken = candidates.some(({ facts }) => facts?.networks.includes(network.name));
  return isTaken ? network.id : ref;
}

/** Container names are unique across the cluster, as on a single engine. */
function refuseTaken(name: string, candidates: readonly Candidate[]): void {
  if (name === '') return;
  for (const { node, facts } of candidates) {
    const holder = facts?.containers.find((one) => one.name === name);
    if (!holder) continue;
    throw conflict(
      `Conflict. The container name "/${name}" is already in use by container "${holder.id}" on ` +
        `${node.name}. You have to remove (or rename) that container to be able to reuse that name.`,
    );
  }
}

async function checkNewName(call: ClusterCall, request: FastifyRequest): Promise<void> {
  const name = new Query(request).string('name').replace(/^\//, '');
  if (name.includes('/'))
    throw invalid(`invalid name "${name}": a rename cannot move a container to another node`);
  refuseTaken(name, await candidatesOf(call));
}
