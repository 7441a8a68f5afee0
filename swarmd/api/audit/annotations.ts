import type { IncomingMessage } from 'node:http';
import type { FastifyRequest } from 'fastify';
import type { AuditEvent } from '../../../common/api/access/audit.ts';
import { RequestSlot } from '../http/request-slot.ts';

export type Annotation = Pick<AuditEvent, 'Object' | 'Stack' | 'Detail'>;

const annotations = new RequestSlot<IncomingMessage, Annotation>();
const skipped = new WeakSet<IncomingMessage>();

/**
 * Adds what only the handler knows to the request's audit record. Call it before responding, and before
 * an operation for the record in the store to have it too.
 */
export function annotate({ raw }: FastifyRequest, annotation: Annotation): void {
  annotations.set(raw, { ...annotations.get(raw), ...annotation });
}

export function annotationOf(request: IncomingMessage): Annotation {
  return annotations.get(request) ?? {};
}

/** For a request that is recorded elsewhere. */
export function skipAudit(request: IncomingMessage): void {
  skipped.add(request);
}

export function isSkipped(request: IncomingMessage): boolean {
  return skipped.has(request);
}
