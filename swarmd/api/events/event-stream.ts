import { finished } from 'node:stream/promises';
import type { FastifyReply } from 'fastify';
import { STREAM_ERROR_TRAILER } from '../../../common/api/stream-error.ts';
import { RESPONSE_LIMITS } from '../../../common/limits/http.ts';
import { responseFilter } from '../http/response-filter.ts';
import { openStream } from '../http/stream-reply.ts';

const { pendingBytes, pendingEvents } = RESPONSE_LIMITS;

/**
 * The response to GET /events. A client that falls too far behind gets the events so far and then
 * the end of the stream, with the reason in a trailer: it never sees a gap.
 */
export class EventStream {
  readonly #reply: FastifyReply;
  readonly #maxPending: number;
  readonly #ended = new AbortController();
  #pending = 0;

  /** `replayed`: how many past events may be sent in one burst, on top of the limit. */
  constructor(reply: FastifyReply, { replayed = 0 } = {}) {
    this.#reply = reply;
    this.#maxPending = pendingEvents.max + replayed;
    openStream(reply, 'application/json');
    const abort = () => this.#ended.abort();
    finished(reply.raw).then(abort, abort);
  }

  /** Aborted when the stream is ended or the client is gone. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  send(event: object): void {
    if (this.signal.aborted) return;
    const { log, raw, request } = this.#reply;
    if (this.#pending >= this.#maxPending || raw.writableLength >= pendingBytes.max) {
      const reason = `the client fell ${this.#pending} events (${raw.writableLength} bytes) behind`;
      log.warn(`ended an event stream: ${reason}`);
      this.end(reason);
      return;
    }
    this.#pending++;
    raw.write(
      `${JSON.stringify(responseFilter(request)?.(event) ?? event)}\n`,
      () => this.#pending--,
    );
  }

  /** `error`: why later events are missing. */
  end(error?: string): void {
    if (this.signal.aborted) return;
    this.#ended.abort();
    if (error) this.#reply.raw.addTrailers({ [STREAM_ERROR_TRAILER]: error });
    this.#reply.raw.end();
  }
}
