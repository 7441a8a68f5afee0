import { request as httpRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import type { Caller } from '../../common/api/access/roles.ts';
import { onAbort } from '../../common/async/abort.ts';
import { Trigger } from '../../common/async/trigger.ts';
import { invalid } from '../../common/base/errors.ts';
import { setCaller } from '../api/access/caller.ts';
import { connectionPair } from '../api/http/connection-pair.ts';
import type { ErrorBody } from '../api/http/errors.ts';
import { type RequestListener, unboundApiServer } from '../api/listener.ts';
import { responseText } from '../node-rpc/response.ts';
import { send } from './web-sockets.ts';

/** A browser's WebSocket has no backpressure. Without a window, Ctrl+C would wait behind a flood of output. */
const WINDOW_BYTES = 256 * 1024;

export interface TerminalRequest {
  /** An exec with a TTY, which the page has created through the API. */
  readonly execId: string;
  readonly caller: Caller;
  /** For the audit log. */
  readonly remoteAddress: string | undefined;
}

/** Starts an exec and relays its bytes. Browsers cannot make the API's own kind of upgrade. */
export async function bridgeTerminal(
  route: RequestListener,
  terminal: TerminalRequest,
  socket: WebSocket,
  signal: AbortSignal,
): Promise<void> {
  if (!/^[\da-f]{1,64}$/.test(terminal.execId)) throw invalid('invalid exec ID');
  socket.pause();
  const exec = await startExec(route, terminal, signal).finally(() => socket.resume());
  const acknowledged = new Trigger();
  let inFlight = 0;
  socket.on('message', (data, isBinary) => {
    if (isBinary) {
      if (!exec.write(data)) socket.pause();
      return;
    }
    inFlight -= Number(String(data)) || 0;
    acknowledged.fire();
  });
  exec.on('drain', () => socket.resume());
  for await (const chunk of exec) {
    inFlight += chunk.length;
    await send(socket, chunk);
    while (inFlight > WINDOW_BYTES) await acknowledged.wait(signal);
  }
}

/** An in-process request, so that the API authorizes, routes and audits it like any other. */
function startExec(
  route: RequestListener,
  { execId, caller, remoteAddress }: TerminalRequest,
  signal: AbortSignal,
): Promise<Duplex> {
  const { client, server } = connectionPair();
  onAbort(signal, () => client.destroy());
  unboundApiServer((request, response) => {
    setCaller(request, caller);
    route(request, response);
  }).emit('connection', Object.assign(server, { remoteAddress }));
  return new Promise((resolve, reject) => {
    const headers = { connection: 'Upgrade', upgrade: 'tcp', 'content-type': 'application/json' };
    const path = `/exec/${execId}/start`;
    httpRequest({ method: 'POST', path, headers, createConnection: () => client })
      .on('error', reject)
      .once('response', (response) => {
        responseText(response)
          .then((text) => reject(new Error((JSON.parse(text) as ErrorBody).message)))
          .catch(reject);
      })
      .once('upgrade', (_response, stream, head) => {
        if (head.length > 0) stream.unshift(head);
        resolve(stream);
      })
      .end(JSON.stringify({ Tty: true }));
  });
}
