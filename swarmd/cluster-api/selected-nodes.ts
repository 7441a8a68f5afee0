// Slow requests to all nodes, or to those of the filter `node`.
import type { FastifyRequest } from 'fastify';
import { Filters } from '../api/http/filters.ts';
import type { ClusterCall, NodeRequest, NodeResponses } from '../node-rpc/cluster-call.ts';
import { nodesNamed } from '../node-rpc/names.ts';
import { withFilters, withQuery } from '../node-rpc/paths.ts';

const PROBE_TIMEOUT_MS = 10_000;
/** The filters of all prune routes. Each node refuses those that its route lacks. */
const NODE_FILTERS = ['all', 'dangling', 'label', 'label!', 'until'];

/** Passes the request's query on. With `isOwnFirst`, this manager finishes before the others start. */
export async function askSelected(
  call: ClusterCall,
  request: FastifyRequest,
  { isOwnFirst, ...init }: Pick<NodeRequest, 'path' | 'body'> & { readonly isOwnFirst?: boolean },
): Promise<NodeResponses> {
  const filters = new Filters(request, ['node', ...NODE_FILTERS]);
  const named = new Set(filters.values('node').flatMap((name) => nodesNamed(name, call.nodes)));
  const path =
    named.size > 0
      ? withFilters(request, init.path, { filters, keys: NODE_FILTERS })
      : withQuery(request, init.path);
  // A slow request has no timeout, so a frozen node would hold it forever.
  const probed = await call.askAll(
    { method: 'HEAD', path: '/_ping', timeoutMs: PROBE_TIMEOUT_MS },
    named.size > 0 ? [...named] : call.nodes,
  );
  const nodes = probed.answers.map(({ node }) => node);
  const first = nodes.filter((node) => isOwnFirst && node === call.own);
  const rest = nodes.filter((node) => !first.includes(node));
  const slow = { ...init, method: request.method, path, isSlow: true };
  const results = [await call.askAll(slow, first), await call.askAll(slow, rest)];
  return {
    answers: results.flatMap(({ answers }) => answers),
    unreachable: [probed, ...results].flatMap(({ unreachable }) => unreachable),
  };
}
