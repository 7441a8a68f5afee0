import { type IncomingMessage, type ServerResponse, STATUS_CODES } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { httpErrorOf } from './errors.ts';
import { discardBody, overrideClose } from './node-internals.ts';

/*
 * Many clients send their whole request before they read. If the daemon answers early and stops
 * reading, such a client blocks in its write; if it closes, the client gets EPIPE and no answer.
 */

/** How long a half-closed connection may stay idle before it is destroyed. */
const LINGER_TIMEOUT_MS = 30_000;

/** Discards whatever is left of the request body once the response is sent. */
export function drainAfterResponse(request: IncomingMessage, response: ServerResponse): void {
  const { socket } = request;
  // Before Node's own listener, which closes the socket after "Connection: close".
  response.prependOnceListener('finish', () => {
    if (request.complete) return;
    overrideClose(socket, () => linger(socket));
    request.unpipe().removeAllListeners('readable');
    // Node does this only for bodies that no handler has touched.
    discardBody(request);
    socket.resume();
  });
}

/** Answers with `error` on a connection that has no `ServerResponse`, and closes it. */
export function refuseConnection(socket: Duplex, error: unknown): void {
  const { status, message, code } = httpErrorOf(error);
  const body = JSON.stringify({ message, code });
  socket.write(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: application/json\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`,
  );
  linger(socket);
}

/** A lingering close: stops sending, and reads until the client closes too. */
function linger(socket: Duplex): void {
  socket.end().resume();
  if (socket instanceof Socket) socket.setTimeout(LINGER_TIMEOUT_MS, () => socket.destroy());
}
