import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { closeSync, fstatSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import type { Clock } from '../../common/async/clock.ts';
import { endsWithin } from '../../common/async/deadline.ts';
import { type Deferred, deferred } from '../../common/async/deferred.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import { duplicate, sendUdp } from '../kernel/sockets/shared-sockets.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import { resolveQuery } from './answer.ts';
import { announcedSize, type Forwarder, firstMessage, withLength } from './forwarder.ts';
import {
  encodeAnswer,
  encodeError,
  encodeForUdp,
  fitForwarded,
  parseQuery,
  QUERY_SIZE_MAX,
  type Query,
  RCODE,
} from './messages.ts';
import { RESOLVER_ADDRESS } from './resolv-conf.ts';
import type { ResolverView } from './view.ts';

/** A client that keeps its connection open without asking, or without taking the answers. */
const TCP_IDLE_MS = 10_000;
/** Per container: they are files and memory of the daemon. */
const TCP_CONNECTIONS_MAX = 64;
/** Questions of one connection that are being answered, before more are read. */
const TCP_QUERIES_MAX = 32;
const DRAIN_TIMEOUT_MS = 2_000;

export interface ResolverSocket {
  readonly fd: number;
  readonly port: number;
  readonly inode: number;
}

export interface ResolverSockets {
  readonly udp: ResolverSocket;
  readonly tcp: ResolverSocket;
}

type Sender = Pick<RemoteInfo, 'address' | 'port'>;

/** A UDP query that has been read, but not answered. */
export interface PendingQuery {
  readonly containerId: string;
  readonly from: Sender;
  readonly data: Buffer;
}

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly kernel: Pick<Kernel, 'openSocket'>;
  readonly random: Random;
  readonly forwarder: Forwarder;
  /** Records a query until the returned function is called. */
  readonly journal?: (query: PendingQuery) => (() => void) | undefined;
}

/** The name server of one container, on sockets inside its namespace. */
export class Resolver {
  readonly #components: Components;
  readonly #rejections: RateLimitedLog;
  readonly #containerId: string;
  readonly #netns: Netns;
  readonly #view: ResolverView;
  readonly #idleMs: number;
  readonly #connections = new Set<Socket>();
  #udp: UdpSocket | undefined;
  #tcp: Server | undefined;
  #sockets: ResolverSockets | undefined;
  /** The UDP socket during a drain, for replies only. */
  #drainingFd: number | undefined;
  #drained: Deferred<void> | undefined;
  #pendingUdp = 0;

  constructor(
    components: Components,
    init: { containerId: string; netns: Netns; view: ResolverView; idleMs?: number },
  ) {
    this.#components = components;
    this.#rejections = new RateLimitedLog(components, 'containerId');
    this.#containerId = init.containerId;
    this.#netns = init.netns;
    this.#view = init.view;
    this.#idleMs = init.idleMs ?? TCP_IDLE_MS;
  }

  /** Undefined unless it listens. */
  get sockets(): ResolverSockets | undefined {
    return this.#sockets;
  }

  /** Opens sockets, unless it inherits them. Resolves with the ports to redirect to. */
  async start(inherited?: ResolverSockets): Promise<{ udpPort: number; tcpPort: number }> {
    this.#sockets = inherited ?? { udp: this.#open('udp'), tcp: this.#open('tcp') };
    const { udp, tcp } = this.#sockets;
    const socket = createSocket('udp4');
    this.#udp = socket;
    socket.on('message', (data, from) => {
      // Who may write raw packets can send from port 0, where nobody gets an answer.
      if (from.port === 0) return this.#logDropped('query from source port 0');
      void this.#serveUdp(data, from);
    });
    socket.on('error', () => {});
    this.#tcp = createServer((connection) => this.#serve(connection));
    this.#tcp.on('error', () => {});
    this.#tcp.maxConnections = TCP_CONNECTIONS_MAX;
    await Promise.all([
      new Promise<void>((resolve) => socket.bind({ fd: udp.fd }, resolve)),
      new Promise<void>((resolve) => this.#tcp?.listen({ fd: tcp.fd }, resolve)),
    ]);
    // The containers' name servers do not keep the daemon alive.
    socket.unref();
    this.#tcp.unref();
    return { udpPort: udp.port, tcpPort: tcp.port };
  }

  /** Answers a query that another process read from the same socket. */
  replay({ data, from }: PendingQuery): void {
    void this.#serveUdp(data, from);
  }

  /** The sockets must go before the namespace can. */
  stop(): void {
    this.#stopListening();
    for (const connection of this.#connections) connection.destroy();
    if (this.#drainingFd !== undefined) closeSync(this.#drainingFd);
    this.#drainingFd = undefined;
  }

  /** Leaves new queries to another process that has the sockets, answers those already read, and stops. */
  async drain(): Promise<void> {
    const { clock } = this.#components;
    if (this.#sockets && this.#pendingUdp > 0) this.#drainingFd = duplicate(this.#sockets.udp.fd);
    this.#stopListening();
    this.#drained ??= deferred();
    this.#checkDrained();
    await endsWithin(clock, DRAIN_TIMEOUT_MS, this.#drained.promise);
    this.stop();
  }

  #checkDrained(): void {
    if (this.#pendingUdp + this.#connections.size === 0) this.#drained?.resolve();
  }

  #stopListening(): void {
    this.#udp?.close();
    this.#tcp?.close();
    this.#udp = undefined;
    this.#tcp = undefined;
    this.#sockets = undefined;
  }

  #open(protocol: 'udp' | 'tcp'): ResolverSocket {
    const init = { protocol, address: RESOLVER_ADDRESS, port: 0 };
    const socket = this.#components.kernel.openSocket(this.#netns, init);
    return { ...socket, inode: fstatSync(socket.fd).ino };
  }

  async #serveUdp(query: Buffer, from: Sender): Promise<void> {
    this.#pendingUdp += 1;
    const reply = await this.#answer(query, from);
    if (reply && this.#drainingFd !== undefined) sendUdp(this.#drainingFd, reply, from);
    else if (reply) this.#udp?.send(reply, from.port, from.address, () => {});
    this.#pendingUdp -= 1;
    this.#checkDrained();
  }

  /** No more questions are taken than there are answers taken. */
  #serve(connection: Socket): void {
    this.#connections.add(connection);
    let received: Buffer = Buffer.alloc(0);
    let open = 0;
    const isFull = () => open >= TCP_QUERIES_MAX || connection.writableNeedDrain;
    const serve = () => {
      for (let query = firstMessage(received); query; query = firstMessage(received)) {
        if (isFull()) return connection.pause();
        received = received.subarray(2 + query.length);
        open += 1;
        void this.#answer(query).then((reply) => {
          open -= 1;
          if (connection.destroyed) return;
          if (reply) connection.write(withLength(reply));
          serve();
        });
      }
      if (announcedSize(received) > QUERY_SIZE_MAX) {
        this.#logDropped('query too long');
        return connection.destroy();
      }
      return connection.resume();
    };
    connection.setTimeout(this.#idleMs, () => {
      // What is not taken would stay in the kernel for minutes after an ordinary end.
      if (connection.writableLength > 0) connection.resetAndDestroy();
      else connection.destroy();
    });
    connection.on('error', () => connection.destroy());
    connection.on('close', () => {
      this.#connections.delete(connection);
      this.#checkDrained();
    });
    connection.on('drain', serve);
    connection.on('data', (data) => {
      received = Buffer.concat([received, data]);
      serve();
    });
  }

  #logDropped(reason: string): void {
    this.#rejections.add(this.#containerId, reason);
  }

  /** Undefined for what is not a question. Never throws, whatever a container sends. TCP has no `from`. */
  async #answer(data: Buffer, from?: Sender): Promise<Buffer | undefined> {
    const query = parseQuery(data);
    if (!query) {
      this.#logDropped('malformed query');
      return undefined;
    }
    try {
      return await this.#answerTo(query, data, from);
    } catch (error) {
      this.#logDropped(errorMessage(error));
      return encodeError(query, RCODE.SERVFAIL);
    }
  }

  async #answerTo(query: Query, data: Buffer, from?: Sender): Promise<Buffer> {
    const transport = from ? 'udp' : 'tcp';
    const resolution = resolveQuery(query.question, {
      tables: this.#view.tables(query.question),
      random: this.#components.random,
      keepSingleLabels: this.#view.keepSingleLabels,
    });
    if (resolution.kind === 'answer') {
      const encode = transport === 'udp' ? encodeForUdp : encodeAnswer;
      return encode(query, resolution.answers);
    }
    const upstreams = this.#view.upstreams();
    const question = { asker: this.#containerId, query: data, transport } as const;
    const forget =
      from && this.#components.journal?.({ containerId: this.#containerId, from, data });
    const result = await this.#components.forwarder.forward(question, upstreams).finally(forget);
    if (result.kind === 'busy') return encodeError(query, RCODE.REFUSED);
    if (result.kind === 'failed') return encodeError(query, RCODE.SERVFAIL);
    return transport === 'udp' ? fitForwarded(query, result.data) : result.data;
  }
}
