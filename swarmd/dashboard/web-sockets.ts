import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { SOCKET_PROTOCOL } from '../../common/api/dashboard.ts';
import { onAbort } from '../../common/async/abort.ts';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import type { Session } from './sessions.ts';

const PING_INTERVAL_MS = 30_000;
/** A close frame's reason has at most 123 bytes. */
const REASON_LENGTH_MAX = 123;
const NORMAL_CLOSURE = 1000;
const INTERNAL_ERROR = 1011;

/** Serves one WebSocket. `signal` aborts when it has closed; a rejection becomes its close reason. */
export type SocketHandler = (socket: WebSocket, signal: AbortSignal) => Promise<void>;

export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** The open WebSockets: limited per user, and closed with their session or when the peer is dead. */
export class WebSockets {
  readonly #clock: Clock;
  readonly #owners = new Map<WebSocket, string>();
  readonly #server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: DASHBOARD_LIMITS.messageBytes.max,
    handleProtocols: () => SOCKET_PROTOCOL,
  });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  accept({ request, socket, head }: Upgrade, session: Session, handler: SocketHandler): void {
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      this.#serve(webSocket, session, handler).then(
        () => webSocket.close(NORMAL_CLOSURE),
        (error) => webSocket.close(INTERNAL_ERROR, closeReason(error)),
      );
    });
  }

  async #serve(socket: WebSocket, session: Session, handler: SocketHandler): Promise<void> {
    const closed = new AbortController();
    const forget = onAbort(session.signal, () => socket.terminate());
    socket.on('error', () => socket.terminate());
    socket.once('close', () => {
      this.#owners.delete(socket);
      forget();
      closed.abort(new Error('the page closed the connection'));
    });
    const { Name } = session.caller;
    const count = [...this.#owners.values()].filter((owner) => owner === Name).length;
    checkLimit(DASHBOARD_LIMITS.sockets, 'connections', count + 1);
    this.#owners.set(socket, Name);
    this.#keepAlive(socket, closed.signal).catch(() => socket.terminate());
    await handler(socket, closed.signal);
  }

  /** Rejects when a ping goes unanswered, which also ends a page that has stopped reading. */
  async #keepAlive(socket: WebSocket, signal: AbortSignal): Promise<never> {
    let isAlive = true;
    socket.on('pong', () => {
      isAlive = true;
    });
    for (;;) {
      await sleep(this.#clock, PING_INTERVAL_MS, signal);
      if (!isAlive) throw new Error('ping timeout');
      isAlive = false;
      socket.ping();
    }
  }
}

/** The session key, which the page offers as its second subprotocol. */
export function socketKey({ headers }: IncomingMessage): string {
  const [protocol, key = ''] = (headers['sec-websocket-protocol'] ?? '').split(/\s*,\s*/);
  return protocol === SOCKET_PROTOCOL ? key : '';
}

/** Resolves once the kernel has taken the data, which gives the sender backpressure. */
export function send(socket: WebSocket, data: string | Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.send(data, (error) => (error ? reject(error) : resolve()));
  });
}

function closeReason(error: unknown): string {
  return errorMessage(error)
    .replace(/[^ -~]/g, ' ')
    .slice(0, REASON_LENGTH_MAX);
}
