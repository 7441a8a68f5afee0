import type { FastifyInstance } from 'fastify';
import type { VolumeStatus } from '../../../common/api/data/cluster-volumes.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { homeOf, recordedStatus } from '../../api/convert/data/volume-status.ts';
import { Filters } from '../../api/http/filters.ts';
import { readOptionalJson } from '../../api/http/json-body.ts';
import type { ByWildcard } from '../../api/http/params.ts';
import { VOLUME_FILTERS } from '../../api/routes/data/volumes.ts';
import {
  type ClusterRouteComponents,
  contentOf,
  markUnreachable,
} from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { findOnNodes } from '../../node-rpc/locator.ts';
import { choose, type Found, namesToFilter, readReference } from '../../node-rpc/names.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { withFilters, withQuery } from '../../node-rpc/paths.ts';
import { proxyRequest } from '../../node-rpc/proxy.ts';
import { PROJECT } from '../../node-rpc/server/facts.ts';
import { type Candidate, candidatesOf } from '../candidates.ts';
import { withFields } from '../placement/create-request.ts';
import { placeVolume } from '../placement/placement.ts';
import { parseRules, rulesOfLabels } from '../placement/rules.ts';
import { isStaleOn, withVolumeRecords } from '../placement/volume-records.ts';

interface Volume {
  readonly Name: string;
  readonly Status?: VolumeStatus;
}

/** Volume routes. Each volume is on one node, and its containers are placed there. */
export function volumeRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get('/volumes', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const filters = new Filters(request, VOLUME_FILTERS);
    const keys = VOLUME_FILTERS.filter((key) => key !== 'name');
    const path = withFilters(request, '/volumes', { filters, keys });
    const { answers, unreachable } = await call.askAll({ path });
    markUnreachable(reply, unreachable);
    const all = answers.flatMap((answer) =>
      contentOf<{ Volumes: Volume[] }>(answer).Volumes.map((volume) => ({
        ...withRecord(call, answer.node, volume, components.clock.now()),
        Name: `${answer.node.name}/${volume.Name}`,
      })),
    );
    const volumes = filters.select(all, ({ Name }) => filters.pattern('name', namesToFilter(Name)));
    const warnings = unreachable.map(({ reason }) => reason);
    return { Volumes: volumes, Warnings: warnings.length > 0 ? warnings : null };
  });

  app.post('/volumes/create', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const json = await readOptionalJson(request);
    const { name, nodes } = readReference(json?.string('Name') ?? '', call.nodes);
    const labels = json?.stringMap('Labels') ?? {};
    const named = (await candidatesOf(call)).filter(({ node }) => nodes.includes(node));
    const candidates = call.manager.readLocal((tx) => withVolumeRecords(tx, [name], named));
    const constraints = parseRules('constraints', rulesOfLabels(labels).constraints);
    const placement = { name, project: labels[PROJECT] ?? '', constraints };
    const node = withinPatternLimit('placement rules', () => placeVolume(placement, candidates));
    const body = withFields(json, { Name: name });
    const rewrite = (volume: object) =>
      withRecord(call, node, volume as Volume, components.clock.now());
    return proxyRequest(call, reply, { node, path: '/volumes/create', body, rewrite });
  });

  app.get<ByWildcard>('/volumes/*', async (request) => {
    const call = new ClusterCall(components, request);
    const { name, node } = await findVolume(call, request.params['*'], { prefersCurrent: true });
    const answer = await call.ask(node, { path: `/volumes/${encodeURIComponent(name)}` });
    return withRecord(call, node, contentOf<Volume>(answer), components.clock.now());
  });

  app.delete<ByWildcard>('/volumes/*', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const { name, node } = await findVolume(call, request.params['*']);
    const path = withQuery(request, `/volumes/${encodeURIComponent(name)}`);
    return proxyRequest(call, reply, { node, path });
  });
}

/** Moves a new container's volumes to its node. Placement ensures that those elsewhere are unused. */
export async function ensureVolumes(
  call: ClusterCall,
  names: readonly string[],
  node: ClusterNode,
  candidates: readonly Candidate[],
): Promise<void> {
  for (const name of names) {
    const having = candidates
      .filter(({ facts }) => facts?.volumes.some((volume) => volume.name === name))
      .map((candidate) => candidate.node);
    const [holder] = having;
    if (!holder || having.includes(node)) continue;
    const path = `/volumes/${encodeURIComponent(name)}`;
    const { Labels } = contentOf<{ Labels: unknown }>(await call.ask(holder, { path }));
    const body = { Name: name, Labels };
    contentOf(await call.ask(node, { method: 'POST', path: '/volumes/create', body }));
    for (const one of having) contentOf(await call.ask(one, { method: 'DELETE', path }));
  }
}

/** A worker knows neither a volume's owner and policies, nor where the current copy of its stale one is. */
function withRecord(call: ClusterCall, node: ClusterNode, volume: Volume, now: number): Volume {
  const { Name, Status } = volume;
  if (!Status) return volume;
  const recorded = call.manager.readLocal((tx) => ({
    Home: Status.Home || homeOf(tx, node.id, Name),
    ...recordedStatus(tx, node.id, Name, now),
  }));
  return { ...volume, Status: { ...Status, ...recorded } };
}

/** With `prefersCurrent`, stale copies do not make a name ambiguous. A removal must not use it. */
export async function findVolume(
  call: ClusterCall,
  text: string,
  { prefersCurrent = false } = {},
): Promise<Found> {
  const { name, nodes } = readReference(text, call.nodes);
  const path = `/volumes/${encodeURIComponent(name)}`;
  const answers = await findOnNodes(call, path, `get ${text}: no such volume`, nodes);
  const found = answers.map(({ node }) => ({ node, name, id: name }));
  const current = call.manager.readLocal((tx) =>
    found.filter(({ node }) => !isStaleOn(tx, node.id, name)),
  );
  return choose('volume', name, prefersCurrent && current.length > 0 ? current : found) as Found;
}
