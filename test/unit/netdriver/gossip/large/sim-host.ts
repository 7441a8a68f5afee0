import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { unlessAborted } from '../../../../../common/async/abort.ts';
import type { Clock, Timer } from '../../../../../common/async/clock.ts';
import type { Random } from '../../../../../common/base/random.ts';
import type { MemberSocketsInit } from '../../../../../netdriver/gossip/transport/member-sockets.ts';
import type { Sockets } from '../../../../../netdriver/gossip/transport/tls-transport.ts';

const LATENCY_MS = 1;
/** Linux's lowest retransmission timeouts, for data and for SYN. Each further loss doubles them. */
const RTO_MS = 200;
const SYN_RTO_MS = 1_000;

export interface SimLan {
  readonly clock: Clock;
  readonly random: Random;
  /** By peer id. */
  readonly hosts: Map<string, SimHost>;
  /** The probability that a write or a SYN must be retransmitted. */
  lossRate: number;
  /** For TCP, TLS and the welcome byte. */
  handshakeMs: number;
}

/** What a host has sent, and the connections that it has dialled or accepted. */
export interface Traffic {
  messages: number;
  bytes: number;
  handshakes: number;
}

/** A process's timers and sockets. Models TCP and TLS as ordered streams in which a loss is a delay. */
export class SimHost implements Clock {
  readonly traffic: Traffic = { messages: 0, bytes: 0, handshakes: 0 };
  readonly open = new Set<SimSocket>();
  readonly lan: SimLan;
  readonly #peerId: string;
  /** Processes start at different times, so their ticks are not aligned. */
  readonly #phaseMs: number;
  #listener: MemberSocketsInit | undefined;
  #deferred: (() => void)[] | undefined;

  constructor(lan: SimLan, peerId: string) {
    this.lan = lan;
    this.#peerId = peerId;
    this.#phaseMs = Math.floor(lan.random.float() * 10_000);
    lan.hosts.set(peerId, this);
  }

  now(): number {
    return this.lan.clock.now();
  }

  monotonic(): number {
    return this.lan.clock.monotonic() + this.#phaseMs;
  }

  setTimer(ms: number, fn: () => void): Timer {
    let isCancelled = false;
    const run = () => isCancelled || fn();
    const timer = this.lan.clock.setTimer(ms, () => {
      if (this.#deferred) this.#deferred.push(run);
      else fn();
    });
    return {
      cancel: () => {
        isCancelled = true;
        timer.cancel();
      },
    };
  }

  /** Like SIGSTOP: timers and incoming data wait. */
  freeze(): void {
    this.#deferred ??= [];
  }

  thaw(): void {
    const deferred = this.#deferred ?? [];
    this.#deferred = undefined;
    for (const run of deferred) run();
  }

  sockets(init: MemberSocketsInit): Sockets {
    return {
      listen: async () => {
        this.#listener = init;
      },
      close: async () => {
        this.#listener = undefined;
        for (const socket of this.open) socket.destroy();
      },
      dial: ({ peerId }, purpose, signal) => {
        const remote = this.lan.hosts.get(peerId) as SimHost;
        const dialled = new Promise<TLSSocket>((resolve, reject) => {
          remote.setTimer(this.lan.handshakeMs + lossDelay(this.lan, SYN_RTO_MS), () => {
            const listener = remote.#listener;
            if (signal.aborted || !listener?.admits(this.#peerId, purpose)) {
              return reject(new Error('connection refused'));
            }
            const [ours, theirs] = SimSocket.pair(this, remote);
            listener.accept(this.#peerId, purpose, theirs);
            resolve(ours);
          });
        });
        return unlessAborted(dialled, signal);
      },
    };
  }
}

class SimSocket extends Duplex {
  readonly #host: SimHost;
  #remote: SimSocket = this;
  #lastArrivalAt = 0;

  static pair(a: SimHost, b: SimHost): [TLSSocket, TLSSocket] {
    const [one, other] = [new SimSocket(a), new SimSocket(b)];
    one.#remote = other;
    other.#remote = one;
    return [one, other] as unknown as [TLSSocket, TLSSocket];
  }

  private constructor(host: SimHost) {
    super();
    this.#host = host;
    host.open.add(this);
    host.traffic.handshakes += 1;
    this.on('error', () => undefined);
  }

  setKeepAlive(): void {}

  destroySoon(): void {
    this.destroy();
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#host.traffic.messages += 1;
    this.#host.traffic.bytes += chunk.length;
    this.#send(() => this.#remote.push(chunk));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#host.open.delete(this);
    this.#send(() => this.#remote.destroy());
    done(error);
  }

  #send(arrive: () => void): void {
    const { lan } = this.#host;
    const now = lan.clock.monotonic();
    this.#lastArrivalAt = Math.max(this.#lastArrivalAt, now + LATENCY_MS + lossDelay(lan, RTO_MS));
    this.#remote.#host.setTimer(this.#lastArrivalAt - now, arrive);
  }
}

function lossDelay({ lossRate, random }: SimLan, rtoMs: number): number {
  let delayMs = 0;
  for (let rto = rtoMs; random.float() < lossRate; rto *= 2) delayMs += rto;
  return delayMs;
}
