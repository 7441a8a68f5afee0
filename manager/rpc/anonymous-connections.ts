import type { Http2SecureServer, ServerHttp2Session } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import type { Clock } from '../../common/async/clock.ts';
import { networkOf } from './caller-network.ts';

/** A join makes two consecutive connections of about a second each. */
const ANONYMOUS_CONNECTIONS = { perAddress: 200, all: 2_000, calls: 8, maxMs: 30_000 };

/**
 * Limits connections without a client certificate: their number, concurrent calls and lifetime. A
 * connection over the limit is closed as soon as the TLS handshake shows that it is anonymous.
 */
export class AnonymousConnections {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #limits: typeof ANONYMOUS_CONNECTIONS;
  readonly #open = new Map<string, number>();
  #count = 0;

  constructor(clock: Pick<Clock, 'setTimer'>, limits = ANONYMOUS_CONNECTIONS) {
    this.#clock = clock;
    this.#limits = limits;
  }

  watch(server: Http2SecureServer): void {
    server.on('secureConnection', (socket) => {
      if (!socket.authorized) this.#admit(socket);
    });
    server.on('session', (session: ServerHttp2Session) => {
      const isAnonymous = !(session.socket as TLSSocket).authorized;
      if (isAnonymous) session.settings({ maxConcurrentStreams: this.#limits.calls });
    });
  }

  #admit(socket: TLSSocket): void {
    const { perAddress, all, maxMs } = this.#limits;
    const network = networkOf(socket.remoteAddress ?? '');
    const open = this.#open.get(network) ?? 0;
    if (open >= perAddress || this.#count >= all) {
      socket.destroy();
      return;
    }
    this.#count++;
    this.#open.set(network, open + 1);
    const end = this.#clock.setTimer(maxMs, () => socket.destroy());
    socket.once('close', () => {
      end.cancel();
      this.#count--;
      const rest = (this.#open.get(network) ?? 1) - 1;
      if (rest > 0) this.#open.set(network, rest);
      else this.#open.delete(network);
    });
  }
}
