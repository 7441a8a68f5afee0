import type { IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Clock } from '../../../common/async/clock.ts';
import type { ChangeRecord } from '../../../proto/gen/swarm/audit.ts';
import type { AuditLog } from '../../audit/audit-log.ts';
import { RequestSlot } from '../http/request-slot.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import { isSkipped } from './annotations.ts';
import { auditedOperation } from './audited-operation.ts';
import { AuditedRequest } from './audited-request.ts';

export interface AuditHookComponents {
  readonly audit?: AuditLog | undefined;
  readonly clock: Clock;
  readonly node: SwarmNodeApi;
}

/** Shared by the apps, since the cluster API passes requests on to the node API. */
const requests = new RequestSlot<IncomingMessage, AuditedRequest>();

/** The record to commit with a change that the request makes. */
export function changeRecordOf(request: IncomingMessage): ChangeRecord | undefined {
  return requests.get(request)?.changeRecord();
}

/** Records the app's changes, sensitive reads and refusals, each once. */
export function auditRequests(app: FastifyInstance, components: AuditHookComponents): void {
  const { audit, clock, node } = components;
  if (!audit) return;

  const track = (request: FastifyRequest, reply: FastifyReply, isRefused: boolean) => {
    const known = requests.get(request.raw);
    if (known || isSkipped(request.raw)) return known;
    const operation = auditedOperation(request, isRefused);
    if (!operation) return undefined;
    const audited = new AuditedRequest({ audit, clock, node }, request, reply.raw, operation);
    requests.set(request.raw, audited);
    return audited;
  };

  app.addHook('onRequest', (request, reply, done) => {
    track(request, reply, false);
    done();
  });
  // Unlike `onResponse`, this also runs when the client is gone.
  app.addHook('onSend', (request, reply, payload, done) => {
    const { statusCode } = reply;
    const audited = track(request, reply, statusCode === 401 || statusCode === 403);
    // Sends the response first, so that the client does not wait while the record is formatted.
    done();
    audited?.responded(statusCode, payload);
  });
}
