import type { FastifyRequest } from 'fastify';
import { AUDIT_FILTERS, AUDIT_OUTCOMES } from '../../../../common/api/access/audit.ts';
import { sleep } from '../../../../common/async/clock.ts';
import { AUDIT_LIMITS } from '../../../../common/limits/audit.ts';
import { ClusterReader, type NodeAudit } from '../../../audit/cluster-reader.ts';
import type { AuditQuery } from '../../../audit/query.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { notImplemented } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { Query } from '../../http/query.ts';
import { clientSignal, streamReply } from '../../http/stream-reply.ts';
import { parseTime } from '../../http/time.ts';

const DEFAULT_LIMIT = 100;
const FOLLOW_INTERVAL_MS = 1_000;

export const auditRoutes: RouteGroup = (app, components) => {
  const { clock, node } = components;

  app.get('/audit', async (request, reply) => {
    const query = auditQueryOf(request, clock.now());
    const reader = new ClusterReader(
      (queryFor) => readNodes(components, request, queryFor),
      () => node.manager?.auditTrail,
      query,
    );
    const first = await reader.next(clock.now());
    if (!new Query(request).flag('follow')) return first;
    const signal = clientSignal(reply);
    async function* pages(): AsyncGenerator<string> {
      yield `${JSON.stringify(first)}\n`;
      while (clock.now() <= (query.until ?? Number.POSITIVE_INFINITY)) {
        await sleep(clock, FOLLOW_INTERVAL_MS, signal);
        const page = await reader.next(clock.now());
        if (page.Records.length + page.Warnings.length > 0) yield `${JSON.stringify(page)}\n`;
      }
    }
    return streamReply(reply, 'application/json', pages());
  });
};

function auditQueryOf(request: FastifyRequest, now: number): AuditQuery {
  const query = new Query(request);
  const filters = new Filters(request, AUDIT_FILTERS, { outcome: AUDIT_OUTCOMES });
  const limit = query.count('limit', AUDIT_LIMITS.records, DEFAULT_LIMIT);
  return {
    since: parseTime(query.string('since'), now),
    until: parseTime(query.string('until'), now),
    filters: Object.fromEntries(AUDIT_FILTERS.map((key) => [key, filters.values(key)])),
    limit,
  };
}

/** This node's log and, on a manager, those of the other nodes. */
async function readNodes(
  { audit, node, readRemoteAudit }: ApiComponents,
  request: FastifyRequest,
  queryFor: (nodeId: string) => AuditQuery,
): Promise<NodeAudit[]> {
  if (!audit) throw notImplemented('this API has no audit log');
  // Not the node ID, which changes when the node joins or leaves a swarm.
  const own = { id: 'local', name: node.systemInfo().hostname };
  const remote = node.manager && readRemoteAudit?.(request, queryFor);
  const [result, others = []] = await Promise.all([audit.read(queryFor(own.id)), remote]);
  if (remote || node.state().localNodeState === 'inactive') return [{ ...own, result }, ...others];
  const problem = node.manager
    ? "only this node's records and the swarm's changes are shown: cluster-api is disabled"
    : "only this node's records are shown: it is not an active manager";
  const problems = [...result.problems, problem];
  return [{ ...own, result: { ...result, problems } }];
}
