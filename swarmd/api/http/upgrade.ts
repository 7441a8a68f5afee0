import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { Duplex } from 'node:stream';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { systemClock } from '../../../common/async/clock.ts';
import { invalid } from '../../../common/base/errors.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { refuseConnection } from './early-response.ts';
import { headerRead } from './header-read.ts';
import { detachResponse, markAsUpgrade, responseOn } from './node-internals.ts';

/** A request to turn its connection into a stream. Node leaves its body to whoever takes it. */
interface Upgrade {
  readonly socket: Duplex;
  readonly body: Buffer;
}

/** Emitted on a `ServerResponse` whose connection became a stream. It may never emit `close`. */
export const HIJACKED = Symbol('hijacked');

const upgrades = new WeakMap<IncomingMessage, Upgrade>();
const NO_BYTES = Buffer.alloc(0);

/**
 * Listens for Node's 'upgrade' event and passes such requests to the ordinary routing. A handler
 * that takes the connection calls `hijack`; any other answer is sent as usual, and the connection
 * closed after it.
 */
export function upgradeListener(route: RequestListener) {
  return (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
    socket.on('error', () => socket.destroy());
    readBody(request, socket, head).then(
      (body) => {
        upgrades.set(request, { socket, body });
        const response = responseOn(request, socket);
        response.on('finish', () => closeSoon(socket));
        route(request, response);
      },
      (error) => refuseConnection(socket, error),
    );
  };
}

/**
 * Docker accepts `Upgrade: h2c` without `Connection: Upgrade`; Node takes it for an ordinary request.
 * Returns whether the 'upgrade' event will follow.
 */
export function promoteToUpgrade(request: IncomingMessage, response: ServerResponse): boolean {
  const { upgrade, 'content-length': length = '0', 'transfer-encoding': coding } = request.headers;
  const hasBody = length !== '0' || coding !== undefined;
  // A pipelined request has no socket yet.
  if (request.method !== 'POST' || upgrade !== 'h2c' || hasBody || !response.socket) return false;
  detachResponse(response, response.socket);
  markAsUpgrade(request);
  return true;
}

/** The body that came with a request to upgrade; undefined for other requests. */
export function upgradeBody(request: IncomingMessage): Buffer | undefined {
  return upgrades.get(request)?.body;
}

/**
 * Takes the connection away from HTTP: what is read from the result is what the client types, what
 * is written goes to the client as it is. Without an upgrade the request's body and a chunked answer
 * stand in for the two directions.
 */
export function hijack(
  request: FastifyRequest,
  reply: FastifyReply,
  contentType: string,
  protocol = 'tcp',
): Duplex {
  const headers = reply.getHeaders();
  reply.hijack();
  const response = reply.raw;
  response.emit(HIJACKED);
  const upgrade = upgrades.get(request.raw);
  if (!upgrade) {
    response.writeHead(200, { ...plain(headers), 'content-type': contentType });
    response.flushHeaders();
    return Duplex.from({ readable: request.raw, writable: response });
  }
  detachResponse(response, upgrade.socket);
  upgrade.socket.write(
    `HTTP/1.1 101 UPGRADED\r\nContent-Type: ${contentType}\r\n` +
      `Connection: Upgrade\r\nUpgrade: ${protocol}\r\n\r\n`,
  );
  return upgrade.socket;
}

/** `hijack` and `splice`, for the streams of a process. */
export function serveStream(
  request: FastifyRequest,
  reply: FastifyReply,
  contentType: string,
  inner: Duplex,
): Promise<void> {
  const client = hijack(request, reply, contentType);
  return splice(client, inner, headerRead(systemClock, request.raw, client));
}

/**
 * Joins the client's stream and the process's until the process's ends, and then closes the
 * connection. The end of the client's input is passed on as a half close; a client that is gone ends
 * the process's stream. The output waits for `ready`. Resolves when both are closed.
 */
export async function splice(client: Duplex, inner: Duplex, ready?: Promise<void>): Promise<void> {
  inner.on('error', () => client.destroy());
  client.on('error', () => inner.destroy());
  client.pipe(inner);
  inner.once('end', () => closeSoon(client));
  client.once('close', () => inner.destroy());
  inner.once('close', () => closeSoon(client));
  if (client.destroyed) inner.destroy();
  if (ready) await ready;
  if (!inner.destroyed) inner.pipe(client, { end: false });
  await Promise.all([closed(client), closed(inner)]);
}

function closed(stream: Duplex): Promise<void> {
  if (stream.closed) return Promise.resolve();
  return new Promise((resolve) => stream.once('close', () => resolve()));
}

/** Sends what is still buffered, then closes both directions. */
function closeSoon(stream: Duplex): void {
  if (stream.destroyed) return;
  if (stream.writableFinished) stream.destroy();
  else stream.once('finish', () => stream.destroy()).end();
}

async function readBody(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<Buffer> {
  const length = Number(request.headers['content-length'] ?? 0);
  checkLimit(REQUEST_LIMITS.bodyBytes, 'request body', length);
  const chunks = [head];
  for (let size = head.length; size < length; ) {
    const chunk = await nextChunk(socket);
    chunks.push(chunk);
    size += chunk.length;
  }
  const bytes = Buffer.concat(chunks);
  const rest = bytes.subarray(length);
  if (rest.length > 0) socket.unshift(rest);
  return length === 0 ? NO_BYTES : bytes.subarray(0, length);
}

function nextChunk(socket: Duplex): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const settle = () => {
      socket.off('data', onData).off('close', onEnd).off('end', onEnd).pause();
    };
    const onData = (chunk: Buffer) => {
      settle();
      resolve(chunk);
    };
    const onEnd = () => {
      settle();
      reject(invalid('the connection closed before the request was complete'));
    };
    socket.on('data', onData).on('close', onEnd).on('end', onEnd).resume();
  });
}

function plain(headers: ReturnType<FastifyReply['getHeaders']>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([key, value]) =>
      value === undefined ? [] : [[key, String(value)]],
    ),
  );
}
