// Undocumented members and behaviour of Node's HTTP server. See docs/dependencies.md.
import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** Negative if the socket is closed or has no descriptor. */
export function socketFd(socket: Socket): number {
  return (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
}

/** Unlike `resume`, this also works after a handler has destroyed the stream. */
export function discardBody(request: IncomingMessage): void {
  (request as IncomingMessage & { _dump(): void })._dump();
}

/** Replaces how Node closes the socket after a response with "Connection: close". */
export function overrideClose(socket: Socket, close: () => void): void {
  socket.destroySoon = close;
}

/** A response with "Connection: close" for an upgrade request, which Node gives none. */
export function responseOn(request: IncomingMessage, socket: Duplex): ServerResponse {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket as Socket);
  return response;
}

export function detachResponse(response: ServerResponse, socket: Duplex): void {
  response.detachSocket(socket as Socket);
}

/** Call during the 'request' event: Node then reads `upgrade` again, and emits 'upgrade'. */
export function markAsUpgrade(request: IncomingMessage): void {
  Object.assign(request, { upgrade: true });
}

/** Reports the chunks of `write`, piped ones included, but not that of `end`. */
export function onWrite(
  response: ServerResponse,
  listener: (chunk: string | Uint8Array) => void,
): void {
  const write = response.write.bind(response);
  response.write = ((...args: Parameters<typeof write>) => {
    listener(args[0]);
    return write(...args);
  }) as typeof write;
}
