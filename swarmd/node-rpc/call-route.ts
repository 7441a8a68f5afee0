import type { FastifyReply } from 'fastify';
import { abbreviate } from '../../common/base/abbreviate.ts';
import { RESPONSE_LIMITS } from '../../common/limits/http.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { ClusterComponents, NodeResponse, UnreachableNode } from './cluster-call.ts';
import type { Locator } from './locator.ts';

/** The dependencies of the cluster API's routes. */
export interface ClusterRouteComponents extends ClusterComponents {
  readonly logger: Logger;
  readonly locator: Locator;
}

/** The response's JSON body. Throws the node's error for an error status. */
export function contentOf<T>({ node, status, json }: NodeResponse): T {
  if (status < 400) return json as T;
  const { message = 'failed', code } = (json ?? {}) as { message?: string; code?: string };
  throw Object.assign(new Error(`${message} (node ${node.name})`), { statusCode: status, code });
}

/** Adds a `Warning` header that names the nodes missing from a response. */
export function markUnreachable(
  reply: FastifyReply,
  unreachable: readonly UnreachableNode[],
): void {
  if (unreachable.length === 0) return;
  const all = unreachable.map(({ reason }) => reason).join('; ');
  // Clients refuse a whole response whose headers are too long.
  const reasons = abbreviate(all, RESPONSE_LIMITS.errorMessage.max);
  reply.header('warning', `199 swarm "${reasons.replace(/[^\x20-\x7e]|"/g, '')}"`);
}
