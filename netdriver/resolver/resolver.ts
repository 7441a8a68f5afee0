import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { createServer, type Server, type Socket } from 'node:net';
import type { Clock } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import { resolveQuery } from './answer.ts';
import {
  announcedSize,
  type Forwarder,
  firstMessage,
  type Upstream,
  withLength,
} from './forwarder.ts';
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
import type { NameTable } from './name-table.ts';
import { RESOLVER_ADDRESS } from './resolv-conf.ts';

/** A client that keeps its connection open without asking, or without taking the answers. */
const TCP_IDLE_MS = 10_000;
/** Per container: they are files and memory of the daemon. */
const TCP_CONNECTIONS_MAX = 64;
/** Questions of one connection that are being answered, before more are read. */
const TCP_QUERIES_MAX = 32;

export interface ResolverView {
  tables(): readonly NameTable[];
  /** None: names that are not ours are refused. */
  upstreams(): readonly Upstream[];
  readonly keepSingleLabels: boolean;
}

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly kernel: Kernel;
  readonly random: Random;
  readonly forwarder: Forwarder;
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

  /** Resolves with the ports to redirect to. */
  async start(): Promise<{ udpPort: number; tcpPort: number }> {
    const udp = this.#open('udp');
    const tcp = this.#open('tcp');
    const socket = createSocket('udp4');
    this.#udp = socket;
    socket.on('message', (data, from) => {
      // Who may write raw packets can send from port 0, where nobody gets an answer.
      if (from.port === 0) return this.#logDropped('query from source port 0');
      void this.#answer(data, 'udp').then((reply) => {
        if (reply && this.#udp) socket.send(reply, from.port, from.address, () => {});
      });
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

  /** The sockets must go before the namespace can. */
  stop(): void {
    this.#udp?.close();
    this.#tcp?.close();
    for (const connection of this.#connections) connection.destroy();
    this.#udp = undefined;
    this.#tcp = undefined;
  }

  #open(protocol: 'udp' | 'tcp'): { fd: number; port: number } {
    const init = { protocol, address: RESOLVER_ADDRESS, port: 0 };
    return this.#components.kernel.openSocket(this.#netns, init);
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
        void this.#answer(query, 'tcp').then((reply) => {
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
    connection.on('close', () => this.#connections.delete(connection));
    connection.on('drain', serve);
    connection.on('data', (data) => {
      received = Buffer.concat([received, data]);
      serve();
    });
  }

  #logDropped(reason: string): void {
    this.#rejections.add(this.#containerId, reason);
  }

  /** Undefined for what is not a question. Never throws, whatever a container sends. */
  async #answer(data: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    const query = parseQuery(data);
    if (!query) {
      this.#logDropped('malformed query');
      return undefined;
    }
    try {
      return await this.#answerTo(query, data, transport);
    } catch (error) {
      this.#logDropped(errorMessage(error));
      return encodeError(query, RCODE.SERVFAIL);
    }
  }

  async #answerTo(query: Query, data: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer> {
    const resolution = resolveQuery(query.question, {
      tables: this.#view.tables(),
      random: this.#components.random,
      keepSingleLabels: this.#view.keepSingleLabels,
    });
    if (resolution.kind === 'answer') {
      const encode = transport === 'udp' ? encodeForUdp : encodeAnswer;
      return encode(query, resolution.answers);
    }
    const upstreams = this.#view.upstreams();
    const question = { asker: this.#containerId, query: data, transport };
    const result = await this.#components.forwarder.forward(question, upstreams);
    if (result.kind === 'busy') return encodeError(query, RCODE.REFUSED);
    if (result.kind === 'failed') return encodeError(query, RCODE.SERVFAIL);
    return transport === 'udp' ? fitForwarded(query, result.data) : result.data;
  }
}
