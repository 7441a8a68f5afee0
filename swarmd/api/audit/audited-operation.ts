import type { FastifyRequest } from 'fastify';
import { callerOf } from '../access/caller.ts';
import { operationOf } from '../access/operation.ts';

export interface AuditedOperation {
  readonly action: string;
  /** The object that the path names; '' if it names none. */
  readonly ref: string;
  readonly isRead: boolean;
}

/** Reads that hand out credentials or files. */
const SENSITIVE_READS = [
  'container.copy-from',
  'container.export',
  'image.save',
  'swarm.backup',
  'swarm.unlock-key',
  'volume.backup',
];

/** Undefined for a request that leaves no record. */
export function auditedOperation(
  request: FastifyRequest,
  isRefused: boolean,
): AuditedOperation | undefined {
  const { is404, method, raw } = request;
  // A route that is missing from the table is recorded all the same.
  const { action, changes, ref } = operationOf(request) ?? {
    action: 'api.request',
    changes: !is404 && method !== 'GET' && method !== 'HEAD',
    ref: `${method} ${request.routeOptions.url ?? ''}`,
  };
  // Only admins see the join tokens.
  const isSensitive =
    SENSITIVE_READS.includes(action) ||
    (action === 'swarm.inspect' && callerOf(raw)?.Role === 'admin');
  return changes || isSensitive || isRefused ? { action, ref, isRead: !changes } : undefined;
}
