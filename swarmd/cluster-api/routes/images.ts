import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { DistributionInspect } from '../../../common/api/docker/distribution.ts';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { idIn } from '../../../worker/index.ts';
import { annotate } from '../../api/audit/annotations.ts';
import { type ByWildcard, splitPath } from '../../api/http/params.ts';
import { Query } from '../../api/http/query.ts';
import {
  type ClusterRouteComponents,
  contentOf,
  markUnreachable,
} from '../../node-rpc/call-route.ts';
import { ClusterCall, type NodeResponse } from '../../node-rpc/cluster-call.ts';
import { findOnNodes } from '../../node-rpc/locator.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { withQuery } from '../../node-rpc/paths.ts';
import { proxyRequest } from '../../node-rpc/proxy.ts';
import { SYSTEM_KEYS } from '../../node-rpc/server/facts.ts';
import { type Candidate, candidatesOf } from '../candidates.ts';
import { fanOut } from '../images/fan-out.ts';
import { type ImageSummary, mergeImages } from '../images/merge.ts';
import { peerImages } from '../images/peer-images.ts';
import { pruneImages } from '../images/prune.ts';
import { checkUnneeded, removeImage } from '../images/remove.ts';
import { resolveImage } from '../images/resolve.ts';
import { currentBuilds, serviceImages } from '../images/service-images.ts';
import { meetsConstraint } from '../placement/placement.ts';
import { parseRules, type Rule } from '../placement/rules.ts';

/** Image routes. Each node has its own store; an image exists if any node has it. */
export function imageRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  const { locator } = components;

  app.get('/images/json', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const { answers, unreachable } = await call.askAll({
      path: withQuery(request, '/images/json'),
    });
    markUnreachable(reply, unreachable);
    const lists = answers.map((answer) => {
      return { node: answer.node.name, images: contentOf<ImageSummary[]>(answer) };
    });
    return mergeImages(lists, call.manager.readLocal(serviceImages));
  });

  app.post('/images/prune', async (request) => {
    return pruneImages(new ClusterCall(components, request), request);
  });

  // A node that has the image can report its digest even if no registry can.
  app.get<ByWildcard>('/distribution/*', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const path = withQuery(request, `/distribution/${request.params['*']}`);
    const { ref } = splitPath(request.params['*']);
    if (new Query(request).flag('local')) return commonDigest(call, ref);
    // An image that no node has may be in a registry.
    const found = current(call, ref).catch(() => current(call, idIn(ref) ?? ref));
    const having = (await found.catch(() => [])).map(({ node }) => node);
    const holder = having.includes(call.own) ? undefined : having[0];
    const versions = holder ? await peerImages(call, [holder]).versions(ref) : [];
    // A registry's tag is resolved here, since only a manager can compare the nodes' versions.
    const node = holder && !versions.some(({ Source }) => Source === 'pulled') ? holder : call.own;
    return proxyRequest(call, reply, { node, path });
  });

  // These run on all nodes, or on those that match the constraints in the query.
  for (const path of ['/images/create', '/images/load']) {
    app.post(path, async (request, reply) => {
      const call = new ClusterCall(components, request);
      return fanOut(call, reply, { path, ...(await chosenNodes(call, request)) });
    });
  }

  app.post('/commit', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const { id, name, node } = await locator.container(
      call,
      new Query(request).string('container'),
    );
    annotate(request, { Object: `${node.name}/${name}` });
    const query = new URLSearchParams(withQuery(request, '').slice(1));
    query.set('container', id);
    return proxyRequest(call, reply, { node, path: `/commit?${query}` });
  });

  app.get<ByWildcard>('/images/*', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const path = withQuery(request, `/images/${request.params['*']}`);
    const { action, ref } = splitPath(request.params['*']);
    if (action === 'search') return proxyRequest(call, reply, { node: call.own, path });
    const names = new Query(request).strings('names').flatMap((name) => name.split(','));
    const node = await holderOfAll(call, ref ? [ref] : names);
    return proxyRequest(call, reply, { node, path });
  });

  app.post<ByWildcard>('/images/*', async (request, reply) => {
    const call = new ClusterCall(components, request);
    const path = withQuery(request, `/images/${request.params['*']}`);
    const { action, ref } = splitPath(request.params['*']);
    const [first, ...others] = await current(call, ref);
    if (action === 'tag') {
      const nodes = others.map(({ node }) => node);
      (await call.askAll({ method: 'POST', path }, nodes)).answers.map(contentOf);
    }
    return proxyRequest(call, reply, { node: first.node, path });
  });

  app.delete<ByWildcard>('/images/*', async (request) => {
    const call = new ClusterCall(components, request);
    const name = request.params['*'];
    const having = await holders(call, name);
    if (!new Query(request).flag('force'))
      checkUnneeded(
        name,
        having.map(({ json }) => json as ImageSummary),
        call.manager.readLocal(currentBuilds),
      );
    return removeImage(call, name, withQuery(request, ''), having);
  });
}

/** What the nodes have under a name. Throws SWM_NOT_FOUND, or SWM_CONFLICT if they disagree. */
async function commonDigest(call: ClusterCall, name: string): Promise<DistributionInspect> {
  const path = `/distribution/${name}/json?local=1`;
  const [answer, ...others] = await findOnNodes(call, path, `No such image: ${name}`);
  const first = contentOf<DistributionInspect>(answer);
  const digestOf = (one: NodeResponse) => contentOf<DistributionInspect>(one).Descriptor.digest;
  if (others.every((one) => digestOf(one) === first.Descriptor.digest)) return first;
  throw conflict(`the nodes have different images named ${name}: specify a digest`);
}

async function chosenNodes(call: ClusterCall, request: FastifyRequest) {
  const rules = parseRules('constraint', new Query(request).strings('constraint'));
  const candidates = await candidatesOf(call);
  return withinPatternLimit('constraint', () => nodesMeeting(rules, candidates));
}

function nodesMeeting(rules: readonly Rule[], candidates: readonly Candidate[]) {
  const nodes = candidates
    .filter(({ node, facts }) => facts && rules.every((rule) => meetsConstraint(rule, node, facts)))
    .map(({ node }) => node);
  // The system attributes of an unreachable node are unknown.
  const mayMeet = (node: ClusterNode) =>
    rules.every(
      (rule) => SYSTEM_KEYS.includes(rule.key) || meetsConstraint(rule, node, { system: {} }),
    );
  const unreachable = candidates
    .filter(({ node, facts }) => !facts && mayMeet(node))
    .map(({ node, error = 'unreachable' }) => ({ node, reason: error }));
  if (nodes.length > 0) return { nodes, unreachable };
  throw invalid(`no reachable node matches ${rules.map(({ text }) => text).join(', ')}`);
}

/** A node that has all of the images. Throws SWM_NOT_FOUND, or SWM_CONFLICT if no single node does. */
async function holderOfAll(call: ClusterCall, names: readonly string[]): Promise<ClusterNode> {
  if (names.length === 0) return call.own;
  const having = await Promise.all(names.map((name) => current(call, name)));
  const places = having.map((answers) => answers.map(({ node }) => node));
  const node = places[0]?.find((one) => places.every((nodes) => nodes.includes(one)));
  if (node) return node;
  const where = names.map(
    (name, i) => `${name} on ${places[i]?.map((one) => one.name).join(', ')}`,
  );
  throw conflict(
    `no node has all of these images: ${where.join('; ')}. Request them one at a time`,
  );
}

/** The nodes that have the image to which the name currently resolves, not an older one. */
async function current(
  call: ClusterCall,
  name: string,
): Promise<[NodeResponse, ...NodeResponse[]]> {
  const having = await holders(call, name);
  const idOf = ({ json }: NodeResponse) => (json as ImageSummary).Id;
  if (new Set(having.map(idOf)).size === 1) return having;
  const id = resolveImage(name, await candidatesOf(call))?.image.id;
  const [first, ...others] = having.filter((answer) => idOf(answer) === id);
  return first ? [first, ...others] : having;
}

/** The nodes that have an image. Throws SWM_NOT_FOUND when there are none. */
function holders(call: ClusterCall, name: string) {
  return findOnNodes(call, `/images/${name}/json`, `No such image: ${name}`);
}
