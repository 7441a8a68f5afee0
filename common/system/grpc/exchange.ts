/**
 * An exchange is a bidirectional stream that carries one unary call after the other. In grpc-js a
 * message costs a fraction of a call, which matters for calls that every node keeps making.
 */
import type { ClientDuplexStream, ServerDuplexStream, ServiceError } from '@grpc/grpc-js';
import { onAbort } from '../../async/abort.ts';
import { invalid, SwarmError } from '../../base/errors.ts';
import { toServiceError } from './errors.ts';

/** Answers each request with `handle`. The first error ends the stream, with the status from `statusOf`. */
export function serveExchange<Q, R>(
  call: ServerDuplexStream<Q, R>,
  handle: (request: Q) => Promise<R>,
  statusOf: (error: unknown) => Partial<ServiceError> = toServiceError,
): void {
  let answering: Promise<void> | undefined;
  const isOpen = () => !call.cancelled && !call.writableEnded;
  const fail = (error: unknown) => void (isOpen() && call.emit('error', statusOf(error)));
  const answer = (response: R) => {
    answering = undefined;
    if (isOpen() && !call.write(response)) fail(outOfTurn());
  };
  call.on('data', (request: Q) => {
    if (answering) fail(outOfTurn());
    else if (isOpen()) answering = handle(request).then(answer, fail);
  });
  call.on('end', async () => {
    await answering;
    if (isOpen()) call.end();
  });
}

function outOfTurn(): SwarmError {
  return invalid('a request came before the last response was read');
}

interface Pending<R> {
  readonly resolve: (response: R) => void;
  readonly reject: (error: unknown) => void;
}

/** The client's end. It opens the stream with the first call, and again after an error. */
export class Exchange<Q, R> {
  readonly #open: () => ClientDuplexStream<Q, R>;
  #stream: ClientDuplexStream<Q, R> | undefined;
  #pending: Pending<R> | undefined;

  constructor(open: () => ClientDuplexStream<Q, R>) {
    this.#open = open;
  }

  get isBusy(): boolean {
    return this.#pending !== undefined;
  }

  /** Not while `isBusy`. Rejects with gRPC's `ServiceError`, or with the signal's reason. */
  async call(request: Q, signal?: AbortSignal): Promise<R> {
    signal?.throwIfAborted();
    this.#stream ??= this.#connect();
    const response = new Promise<R>((resolve, reject) => {
      this.#pending = { resolve, reject };
    });
    this.#stream.write(request);
    const forget = signal && onAbort(signal, () => this.close(signal.reason));
    return response.finally(forget);
  }

  /** Cancels the stream; a call in progress rejects with `reason`. */
  close(reason?: unknown): void {
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
    this.#take()?.reject(reason ?? new SwarmError('SWM_UNAVAILABLE', 'the stream was closed'));
  }

  #connect(): ClientDuplexStream<Q, R> {
    const stream = this.#open();
    const isCurrent = () => this.#stream === stream;
    stream.on('data', (response: R) => isCurrent() && this.#take()?.resolve(response));
    stream.on('error', (error) => isCurrent() && this.close(error));
    stream.on('status', () => isCurrent() && this.close());
    return stream;
  }

  #take(): Pending<R> | undefined {
    const pending = this.#pending;
    this.#pending = undefined;
    return pending;
  }
}
