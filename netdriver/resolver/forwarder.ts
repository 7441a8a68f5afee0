import { createSocket } from 'node:dgram';
import { isIPv6, Socket } from 'node:net';
import type { Clock } from '../../common/async/clock.ts';
import { type Random, randomInt } from '../../common/base/random.ts';
import type { Logger } from '../../common/log/logger.ts';
import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { RateLimitedLog } from '../base/rate-limited-log.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import { isAnswerTo } from './messages.ts';

const UPSTREAMS_MAX = 3;
const UPSTREAM_TIMEOUT_MS = 4000;
/** Of all containers: each question is a socket of the daemon. */
const CONCURRENT_MAX = 1024;
/** So many are a container's own, however many others ask. */
const SHARE = 32;
const DNS_PORT = 53;
const NO_ANSWER = 'response does not match the query';

export interface Upstream {
  readonly address: string;
  /** From where it is asked. */
  readonly netns: Netns;
  readonly port?: number;
}

export interface Forwarded {
  /** A whole DNS message; the answer carries its id. */
  readonly query: Buffer;
  readonly transport: 'udp' | 'tcp';
  /** The container. */
  readonly asker: string;
}

export type ForwardResult =
  | { kind: 'answer'; data: Buffer }
  /** Too many questions are on their way already. */
  | { kind: 'busy' }
  | { kind: 'failed' };

/** Asks other name servers, one after the other. */
export class Forwarder {
  readonly #kernel: Pick<Kernel, 'openSocket'>;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #rejections: RateLimitedLog;
  /** Questions on their way, by who asked. */
  readonly #running = new Map<string, number>();
  #total = 0;

  constructor(components: {
    kernel: Pick<Kernel, 'openSocket'>;
    clock: Clock;
    random: Random;
    logger: Logger;
  }) {
    this.#kernel = components.kernel;
    this.#clock = components.clock;
    this.#random = components.random;
    this.#rejections = new RateLimitedLog(components, 'server');
  }

  async forward(
    { asker, query, transport }: Forwarded,
    upstreams: readonly Upstream[],
  ): Promise<ForwardResult> {
    const own = this.#running.get(asker) ?? 0;
    if (this.#total >= CONCURRENT_MAX && own >= SHARE) return { kind: 'busy' };
    this.#count(asker, 1);
    try {
      for (const upstream of upstreams.slice(0, UPSTREAMS_MAX)) {
        const data = await this.#ask(upstream, query, transport);
        if (data) return { kind: 'answer', data };
      }
      return { kind: 'failed' };
    } finally {
      this.#count(asker, -1);
    }
  }

  #count(asker: string, change: 1 | -1): void {
    const own = (this.#running.get(asker) ?? 0) + change;
    if (own > 0) this.#running.set(asker, own);
    else this.#running.delete(asker);
    this.#total += change;
  }

  /** A random id per question, so that an answer from elsewhere cannot be guessed. */
  async #ask(
    upstream: Upstream,
    query: Buffer,
    transport: 'udp' | 'tcp',
  ): Promise<Buffer | undefined> {
    const request = Buffer.from(query);
    request.writeUInt16BE(randomInt(this.#random, 0, 0xffff), 0);
    try {
      const answer = await (transport === 'udp'
        ? this.#askUdp(upstream, request)
        : this.#askTcp(upstream, request));
      if (!answer || isServerFailure(answer)) return undefined;
      const result = Buffer.from(answer);
      query.copy(result, 0, 0, 2);
      return result;
    } catch {
      return undefined; // Unreachable: the next one is asked.
    }
  }

  #askUdp(upstream: Upstream, request: Buffer): Promise<Buffer | undefined> {
    const isIpv6 = upstream.address.includes(':');
    const init = { protocol: 'udp', address: isIpv6 ? '::' : '0.0.0.0', port: 0 } as const;
    const { port = DNS_PORT } = upstream;
    const { fd } = this.#kernel.openSocket(upstream.netns, init);
    return new Promise((resolve, reject) => {
      const socket = createSocket(isIpv6 ? 'udp6' : 'udp4');
      const finish = (answer?: Buffer, error?: Error) => {
        timer.cancel();
        socket.removeAllListeners().on('error', () => {});
        socket.close();
        if (error) reject(error);
        else resolve(answer);
      };
      const timer = this.#clock.setTimer(UPSTREAM_TIMEOUT_MS, () => finish());
      socket.on('error', (error) => finish(undefined, error));
      socket.on('message', (data, from) => {
        // Another one may pretend to be the server: the true answer is waited for.
        if (!isSameHost(from.address, upstream.address) || from.port !== port) return;
        if (isAnswerTo(data, request)) finish(data);
        else this.#rejections.add(upstream.address, NO_ANSWER);
      });
      socket.bind({ fd }, () =>
        socket.send(request, port, upstream.address, (error) => {
          if (error) finish(undefined, error);
        }),
      );
    });
  }

  #askTcp(upstream: Upstream, request: Buffer): Promise<Buffer | undefined> {
    const address = upstream.address.includes(':') ? '::' : '0.0.0.0';
    const init = { protocol: 'tcp', address, port: 0 } as const;
    const { fd } = this.#kernel.openSocket(upstream.netns, init);
    return new Promise((resolve, reject) => {
      const socket = new Socket({ fd, readable: true, writable: true });
      let received = Buffer.alloc(0);
      const finish = (answer?: Buffer, error?: Error) => {
        timer.cancel();
        socket.removeAllListeners().on('error', () => {});
        socket.destroy();
        if (error) reject(error);
        else resolve(answer);
      };
      const timer = this.#clock.setTimer(UPSTREAM_TIMEOUT_MS, () => finish());
      socket.on('error', (error) => finish(undefined, error));
      socket.on('close', () => finish());
      socket.on('data', (data) => {
        received = Buffer.concat([received, data]);
        const message = firstMessage(received);
        if (!message) return;
        const isAnswer = isAnswerTo(message, request);
        if (!isAnswer) this.#rejections.add(upstream.address, NO_ANSWER);
        finish(isAnswer ? message : undefined);
      });
      socket.connect(upstream.port ?? DNS_PORT, upstream.address, () =>
        socket.write(withLength(request)),
      );
    });
  }
}

/** Over TCP every message follows its length in two bytes. */
export function withLength(message: Buffer): Buffer {
  const length = Buffer.from([message.length >> 8, message.length & 0xff]);
  return Buffer.concat([length, message]);
}

/** Of the next message of a TCP stream, without the length itself; 0 until that is there. */
export function announcedSize(received: Buffer): number {
  return received.length < 2 ? 0 : received.readUInt16BE(0);
}

/** The first whole message of a TCP stream; undefined until it is there. */
export function firstMessage(received: Buffer): Buffer | undefined {
  if (received.length < 2) return undefined;
  const end = 2 + received.readUInt16BE(0);
  return received.length < end ? undefined : received.subarray(2, end);
}

/** IPv6 addresses can be written in several ways. */
function isSameHost(a: string, b: string): boolean {
  return a === b || (isIPv6(a) && isIPv6(b) && canonicalIpv6(a) === canonicalIpv6(b));
}

/** SERVFAIL, NOTIMP and REFUSED say something about the server, not about the name. */
function isServerFailure(answer: Buffer): boolean {
  return [2, 4, 5].includes(answer.readUInt8(3) & 0x0f);
}
