import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  constants,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { status } from '@grpc/grpc-js';
import { readAtMost } from '../../../common/async/read-at-most.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { limitExceeded } from '../../../common/limits/limit.ts';

/** Changes the messages of one unary call. An error fails the call with its message. */
export interface Interceptor {
  request?(message: Buffer): Buffer;
  response?(message: Buffer): Buffer | Promise<Buffer>;
  /** Runs when the call has ended, in whatever way. */
  cleanUp?(): Promise<void>;
}

export interface ProxyInit {
  /** A rejection fails every call with its message. */
  readonly upstream: Promise<ClientHttp2Session>;
  readonly intercept: (method: string) => Interceptor | undefined;
}

/** A compression flag and a length precede each gRPC message. */
const PREFIX_BYTES = 5;

/** Serves gRPC on `client` by forwarding each call, whatever its service, until the connection closes. */
export function proxyGrpc(client: Duplex, { upstream, intercept }: ProxyInit): void {
  const server = createServer();
  server.on('stream', async (stream: ServerHttp2Stream, ...rest: unknown[]) => {
    const headers = distinctHeaders(rest[2] as string[]);
    // A reset by the client also closes the stream, which cancels the forwarded call.
    stream.on('error', () => {});
    const interceptor = intercept(String(headers[':path']));
    try {
      await forward(stream, headers, await upstream, interceptor);
    } catch (error) {
      await interceptor?.cleanUp?.();
      fail(stream, error);
    }
  });
  server.on('sessionError', () => client.destroy());
  server.emit('connection', client);
}

/** Node joins repeated headers with commas, but a session lists its methods in one header each. */
function distinctHeaders(raw: readonly string[]): IncomingHttpHeaders {
  const headers = new Map<string, string | string[]>();
  for (let at = 0; at < raw.length; at += 2) {
    const [name = '', value = ''] = raw.slice(at, at + 2);
    const earlier = headers.get(name);
    headers.set(name, earlier === undefined ? value : [earlier, value].flat());
  }
  return Object.fromEntries(headers);
}

async function forward(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  upstream: ClientHttp2Session,
  interceptor: Interceptor | undefined,
): Promise<void> {
  const request = interceptor && (await readMessage(stream));
  const changed = request && (interceptor.request?.(request) ?? request);
  if (stream.closed) return;
  const call = upstream.request(headers);
  stream.once('close', () => call.close(constants.NGHTTP2_CANCEL));
  let trailers: IncomingHttpHeaders | undefined;
  call.once('trailers', (received) => {
    trailers = received;
  });
  const responded = responseHeaders(call);
  if (changed) call.end(framed(changed));
  else stream.pipe(call);
  const response = await responded;
  if (interceptor) {
    const message = await readMessage(call);
    const succeeded = message && trailers?.['grpc-status'] === `${status.OK}`;
    const result = succeeded && ((await interceptor.response?.(message)) ?? message);
    await interceptor.cleanUp?.();
    respond(stream, response, () => trailers);
    stream.end(result ? framed(result) : undefined);
    return;
  }
  respond(stream, response, () => trailers);
  // A failure resets the stream.
  if (stream.writable) await pipeline(call, stream).catch(() => {});
}

function responseHeaders(call: ClientHttp2Stream): Promise<IncomingHttpHeaders> {
  return new Promise((resolve, reject) => {
    call.once('response', resolve).on('error', reject);
    call.once('close', () => reject(new Error('buildkitd closed the connection')));
  });
}

/** A response with a status in its headers has neither a body nor trailers. */
function respond(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  trailers: () => IncomingHttpHeaders | undefined,
): void {
  const endStream = headers['grpc-status'] !== undefined;
  stream.respond(headers, { endStream, waitForTrailers: !endStream });
  const lost = () => statusOf(status.UNAVAILABLE, 'buildkitd closed the connection');
  stream.once('wantTrailers', () => stream.sendTrailers(trailers() ?? lost()));
}

function fail(stream: ServerHttp2Stream, error: unknown): void {
  if (stream.closed || stream.destroyed) return;
  if (stream.headersSent) return void stream.close(constants.NGHTTP2_INTERNAL_ERROR);
  const hint = isSwarmError(error) && error.hint ? `. ${error.hint}` : '';
  const failure = statusOf(status.FAILED_PRECONDITION, `${errorMessage(error)}${hint}`);
  stream.resume();
  stream.respond({ 'content-type': 'application/grpc', ...failure }, { endStream: true });
}

function statusOf(code: status, message: string): IncomingHttpHeaders {
  return { 'grpc-status': `${code}`, 'grpc-message': encodeURI(Buffer.from(message).toString()) };
}

/** The only message of a stream; undefined if it has none. */
async function readMessage(stream: Duplex): Promise<Buffer | undefined> {
  const limit = BUILD_LIMITS.buildKitMessage;
  const chunks = stream.iterator({ destroyOnReturn: false });
  const tooLarge = () => limitExceeded(limit, 'BuildKit message', limit.max + 1);
  const bytes = await readAtMost(chunks, limit.max, tooLarge);
  if (bytes[0]) throw new Error('compressed gRPC messages are not supported');
  return bytes.length === 0 ? undefined : bytes.subarray(PREFIX_BYTES);
}

function framed(message: Buffer): Buffer {
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}
