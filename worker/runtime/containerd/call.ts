import { type ClientHttp2Stream, constants, type IncomingHttpHeaders } from 'node:http2';
import { unescape as percentDecode } from 'node:querystring';
import { status } from '@grpc/grpc-js';
import { CallError } from './errors.ts';

const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;
/** Before each message: a compression flag and the length. */
const PREFIX_BYTES = 5;

/** An entry of a generated service definition. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (data: Buffer) => Response;
}

/**
 * One gRPC call on an HTTP/2 stream. grpc-js would add name resolution, load balancing, retries and
 * filters, which a local socket does not need and which double the CPU time of a call.
 */
export class Call<Request, Response> {
  readonly #stream: ClientHttp2Stream;
  readonly #method: Method<Request, Response>;
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** The headers that carried the status. */
  #trailers: IncomingHttpHeaders | undefined;

  constructor(stream: ClientHttp2Stream, method: Method<Request, Response>) {
    this.#stream = stream;
    this.#method = method;
    // A call that fails at once has its status in the response headers.
    const noteStatus = (headers: IncomingHttpHeaders) => {
      if (headers['grpc-status'] !== undefined) this.#trailers = headers;
    };
    stream.on('response', noteStatus).on('trailers', noteStatus);
    // A stream error shows as a missing status.
    stream.on('error', () => {});
  }

  send(request: Request): void {
    this.#stream.write(this.#frame(request));
  }

  sendLast(request: Request): void {
    this.#stream.end(this.#frame(request));
  }

  cancel(): void {
    this.#stream.close(constants.NGHTTP2_CANCEL);
  }

  /** The response of a unary call. Rejects with a `CallError`. */
  async response(): Promise<Response> {
    const stream = this.#stream;
    await new Promise((resolve) => {
      stream.on('data', (chunk: Buffer) => {
        if (this.#add(chunk) > PREFIX_BYTES + MAX_MESSAGE_BYTES) this.cancel();
      });
      stream.on('close', resolve);
    });
    const response = this.#take();
    this.#checkStatus();
    if (!response) throw new CallError(status.INTERNAL, 'containerd sent no response');
    return this.#method.responseDeserialize(response);
  }

  /** The responses of a streaming call, with backpressure. Throws a `CallError`. */
  async *responses(): AsyncGenerator<Response, undefined> {
    // The stream's own iterator would destroy it without telling the server to cancel.
    const chunks = this.#stream.iterator({ destroyOnReturn: false });
    try {
      for (;;) {
        const next = await chunks.next().catch(() => undefined);
        if (!next || next.done) break;
        this.#add(next.value);
        for (let data = this.#take(); data; data = this.#take()) {
          yield this.#method.responseDeserialize(data);
        }
      }
      this.#checkStatus();
    } finally {
      this.discard();
    }
  }

  /** Cancels the call and drops unread responses, which would keep the stream open. */
  discard(): void {
    this.cancel();
    this.#stream.destroy();
  }

  #frame(request: Request): Buffer {
    const data = this.#method.requestSerialize(request);
    const frame = Buffer.allocUnsafe(PREFIX_BYTES + data.length);
    frame.writeUInt8(0, 0);
    frame.writeUInt32BE(data.length, 1);
    data.copy(frame, PREFIX_BYTES);
    return frame;
  }

  #add(chunk: Buffer): number {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    return this.#bytes;
  }

  /** The next message, if all of it has arrived. */
  #take(): Buffer | undefined {
    if (this.#bytes < PREFIX_BYTES) return undefined;
    const size = this.#peek(PREFIX_BYTES).readUInt32BE(1);
    if (size > MAX_MESSAGE_BYTES) {
      const details = `containerd sent a message of ${size} bytes; the limit is ${MAX_MESSAGE_BYTES}`;
      throw new CallError(status.RESOURCE_EXHAUSTED, details);
    }
    const end = PREFIX_BYTES + size;
    if (this.#bytes < end) return undefined;
    const first = this.#peek(end);
    if (first.length > end) this.#chunks[0] = first.subarray(end);
    else this.#chunks.shift();
    this.#bytes -= end;
    return first.subarray(PREFIX_BYTES, end);
  }

  /** The first chunk, joined with the others if it is shorter than `bytes`. */
  #peek(bytes: number): Buffer {
    if ((this.#chunks[0] as Buffer).length < bytes) this.#chunks = [Buffer.concat(this.#chunks)];
    return this.#chunks[0] as Buffer;
  }

  #checkStatus(): void {
    if (!this.#trailers) throw new CallError(status.UNAVAILABLE, 'Connection dropped');
    const code = Number(this.#trailers['grpc-status']);
    if (code === status.OK) return;
    throw new CallError(code, percentDecode(String(this.#trailers['grpc-message'] ?? '')));
  }
}
