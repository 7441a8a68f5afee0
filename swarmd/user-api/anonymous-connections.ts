import type { Socket } from 'node:net';
import type { Clock, Timer } from '../../common/async/clock.ts';
import { USER_LIMITS } from '../../common/limits/users.ts';
import { AnonymousRateLimit } from '../../manager/index.ts';

const RATE = {
  burst: 1_000,
  perSecond: USER_LIMITS.anonymousRate.max,
  open: USER_LIMITS.anonymousPerAddress.max,
};

interface Pending {
  readonly socket: Socket;
  readonly timer: Timer;
  readonly leave: () => void;
}

/** Bounds the number, rate and lifetime of connections that have not authenticated yet. */
export class AnonymousConnections {
  readonly #clock: Clock;
  readonly #rate: AnonymousRateLimit;
  /** Oldest first. Keyed by address, which is all that a TCP socket and its TLS socket share. */
  readonly #pending = new Map<string, Pending>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#rate = new AnonymousRateLimit(clock, RATE);
  }

  /** Call with each new TCP connection, before its TLS handshake. */
  add(socket: Socket): void {
    let leave: () => void;
    try {
      leave = this.enter(socket);
    } catch {
      socket.destroy();
      return;
    }
    // Refusing new connections instead would let idle ones lock all users out.
    if (this.#pending.size >= USER_LIMITS.anonymousConnections.max) {
      const [oldest = ''] = this.#pending.keys();
      this.#release(oldest)?.destroy();
    }
    const key = keyOf(socket);
    this.#release(key)?.destroy();
    const timer = this.#clock.setTimer(USER_LIMITS.loginTimeout.max * 1000, () => socket.destroy());
    this.#pending.set(key, { socket, timer, leave });
    socket.once('close', () => {
      if (this.#pending.get(key)?.socket === socket) this.#release(key);
    });
  }

  /** Counts one attempt of the socket's address. Throws above the limit; returns a function to end it. */
  enter({ remoteAddress = '' }: Socket): () => void {
    return this.#rate.enter(remoteAddress.replace(/^::ffff:(?=\d+\.)/, ''));
  }

  authenticated(socket: Socket): void {
    this.#release(keyOf(socket));
  }

  #release(key: string): Socket | undefined {
    const pending = this.#pending.get(key);
    this.#pending.delete(key);
    pending?.timer.cancel();
    pending?.leave();
    return pending?.socket;
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
