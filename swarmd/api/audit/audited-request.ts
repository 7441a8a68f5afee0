import type { ServerResponse } from 'node:http';
import type { FastifyRequest } from 'fastify';
import type { AuditEvent } from '../../../common/api/access/audit.ts';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import type { ChangeRecord } from '../../../proto/gen/swarm/audit.ts';
import type { AuditLog } from '../../audit/audit-log.ts';
import { type ChangeStamp, toChangeRecord } from '../../audit/change-record.ts';
import { callerOf } from '../access/caller.ts';
import { httpErrorOf } from '../http/errors.ts';
import { bufferedJson } from '../http/json-body.ts';
import { HIJACKED } from '../http/upgrade.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import { type Annotation, annotationOf } from './annotations.ts';
import type { AuditedOperation } from './audited-operation.ts';
import { peerOf } from './peer.ts';
import { objectIn, watchLastLine } from './response-tail.ts';
import { createdSubject, requestDetails, resolveSubject } from './subject.ts';

/** How a request ended. */
export interface Ending {
  /** Undefined if the handler has not responded. */
  readonly status?: number | undefined;
  /** The JSON body, or the last line of a stream. */
  readonly body: Readonly<Record<string, unknown>>;
  /** The side that closed the connection before the response was complete. */
  readonly closedBy?: 'client' | 'daemon' | undefined;
  /** The status is known, but the body was cut off. */
  readonly isCutOff?: boolean;
}

/** The leader may have committed the request. */
const INCONCLUSIVE = ['SWM_LEADER_LOST', 'SWM_TIMEOUT'];

/** How long to wait for a handler's outcome after its client has disconnected. */
const HANDLER_TIMEOUT_MS = 30_000;
const COMMITTED: Ending = { status: 200, body: {} };
const NO_QUERY = new URLSearchParams();
const CREATED_MAX = 1_000;
/** Their responses are a container's output, which must not pass for an error. */
const SESSIONS = ['container.attach', 'exec.start'];
/** Their responses are complete, but stay open until the client ends what they began. */
const HELD_OPEN = ['dashboard.create-login', 'service.run'];

/** Recently created containers and execs by ID, which is how clients refer to them next. */
const created = new Map<string, Annotation>();

interface Components {
  readonly audit: AuditLog;
  readonly clock: Clock;
  readonly node: SwarmNodeApi;
}

/** Watches one request until its outcome is known, and records it. */
export class AuditedRequest {
  readonly #components: Components;
  readonly #request: FastifyRequest;
  readonly #operation: AuditedOperation;
  readonly #from: string | undefined;
  readonly #subject: Annotation;
  #closedBy: Ending['closedBy'];
  #timer: Timer | undefined;
  #stamp: ChangeStamp | undefined;
  #isRecorded = false;

  constructor(
    components: Components,
    request: FastifyRequest,
    response: ServerResponse,
    operation: AuditedOperation,
  ) {
    const { action, isRead, ref } = operation;
    this.#components = components;
    this.#request = request;
    this.#operation = operation;
    this.#from = peerOf(request.raw);
    const subject = ref ? resolveSubject(components.node, action, ref) : {};
    this.#subject = (subject.Object === ref && created.get(ref)) || subject;
    const lastLine = isRead || SESSIONS.includes(action) ? undefined : watchLastLine(response);
    // A session is recorded when it starts, since it may last for days.
    response.once(HIJACKED, () => this.#record({ status: 101, body: {} }));
    response.once('close', () => this.#closed(response, lastLine));
  }

  /** All operations of a request share one ID, so the store keeps one record of it. */
  changeRecord(): ChangeRecord {
    this.#stamp ??= this.#components.audit.stampChange();
    return toChangeRecord(this.#stamp, this.#event(COMMITTED));
  }

  responded(status: number, payload: unknown): void {
    this.#record({ status, body: objectIn(payload), closedBy: this.#closedBy });
  }

  #closed(response: ServerResponse, lastLine: (() => string) | undefined): void {
    if (this.#isRecorded) return;
    const isCutOff = !response.writableEnded && !HELD_OPEN.includes(this.#operation.action);
    const closedBy = response.errored ? 'daemon' : 'client';
    if (isCutOff) this.#closedBy = closedBy;
    if (response.headersSent) {
      const body = objectIn(lastLine?.());
      this.#record({ status: response.statusCode, body, closedBy: this.#closedBy, isCutOff });
      return;
    }
    // The handler goes on, and its change may still succeed.
    this.#timer = this.#components.clock.setTimer(HANDLER_TIMEOUT_MS, () =>
      this.#record({ body: {} }),
    );
  }

  #record(ending: Ending): void {
    if (this.#isRecorded) return;
    this.#isRecorded = true;
    this.#timer?.cancel();
    const { action, isRead } = this.#operation;
    const event = this.#event(ending);
    const subject = { Object: event.Object, Stack: event.Stack };
    if (action === 'container.exec') remember(ending.body.Id, { ...subject, Detail: event.Detail });
    if (action === 'container.create') remember(ending.body.Id, subject);
    this.#components.audit.record(event, { isRead, stamp: this.#stamp });
  }

  #event(ending: Ending): AuditEvent {
    const { raw } = this.#request;
    const { action, ref } = this.#operation;
    const search = /\?.*/s.exec(this.#request.url)?.[0];
    const query = search ? new URLSearchParams(search) : NO_QUERY;
    const exchange = { action, query, body: bufferedJson(this.#request), response: ending.body };
    const annotation = annotationOf(raw);
    const subject = { ...(ref ? this.#subject : createdSubject(exchange)), ...annotation };
    const details = [this.#subject.Detail, ...requestDetails(exchange), annotation.Detail];
    const caller = callerOf(raw);
    return {
      User: caller?.Name ?? '',
      Role: caller?.Role,
      Via: caller?.Via ?? 'socket',
      From: this.#from,
      Action: action,
      Object: subject.Object?.replace(/(^|\/)([0-9a-f]{12})[0-9a-f]{52}$/, '$1$2'),
      Stack: subject.Stack,
      Detail: details.filter(Boolean).join(', '),
      ...outcomeOf(ending),
    };
  }
}

function remember(id: unknown, subject: Annotation): void {
  if (typeof id !== 'string') return;
  created.set(id, subject);
  const [oldest] = created.keys();
  if (created.size > CREATED_MAX) created.delete(oldest as string);
}

export function outcomeOf(ending: Ending): Pick<AuditEvent, 'Outcome' | 'Error'> {
  const { body, closedBy, isCutOff, status } = ending;
  if (status === undefined) return { Outcome: 'unknown' };
  if (status < 400 && body.errorDetail === undefined) {
    if (!isCutOff) return { Outcome: 'ok' };
    return { Outcome: closedBy === 'daemon' ? 'failed' : 'unknown' };
  }
  const { code } = httpErrorOf({ statusCode: status, code: body.code });
  if (status === 401 || status === 403) return { Outcome: 'refused', Error: code };
  // A disconnect aborts a proxied request, which its node may still complete.
  if (status >= 500 && closedBy === 'client') return { Outcome: 'unknown' };
  return { Outcome: INCONCLUSIVE.includes(code) ? 'unknown' : 'failed', Error: code };
}
