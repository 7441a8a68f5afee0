import type { FastifyReply } from 'fastify';
import type { Logger } from '../../common/logger.ts';
import type { ClusterComponents, NodeResponse, UnreachableNode } from './cluster-call.ts';
import type { Locator } from './locator.ts';

/** What the routes of the cluster's API work on. */
export interface ClusterRouteComponents extends ClusterComponents {
  readonly logger: Logger;
  readonly locator: Locator;
}

/** The answer's JSON; throws what the node answered when that is an error. */
export function contentOf<T>({ node, status, json }: NodeResponse): T {
  if (status < 400) return json as T;
  const { message = 'failed', code } = (json ?? {}) as { message?: string; code?: string };
  throw Object.assign(new Error(`${message} (node ${node.name})`), { statusCode: status, code });
}

/** Names the nodes that an answer lacks. */
export function markUnreachable(reply: FastifyReply, away: readonly UnreachableNode[]): void {
  if (away.length === 0) return;
  const reasons = away.map(({ reason }) => reason).join('; ');
  reply.header('warning', `199 swarm "${reasons.replace(/[^\x20-\x7e]|"/g, '')}"`);
}
