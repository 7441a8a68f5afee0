import { createSocket } from 'node:dgram';
import { WATCHED_PORTS } from '../kernel/nftables/packet-watch.ts';
import type { Netns } from '../kernel/types.ts';
import { connectOut, failureOf, type Result, sourceTo } from './connect.ts';
import { isOutOfPorts } from './exhaustion.ts';
import { largestPacket, lossOf, SMALL_PACKET_BYTES } from './path-checks.ts';
import { anyOf, type PingComponents, ping } from './ping.ts';
import type { Attempt, Outcome } from './types.ts';

/** A line of text does the least harm to who reads it. */
const DATAGRAM = '\n';
const PING_MS = 1_000;

const NO_PORT: Result = { kind: 'failed', code: 'EADDRNOTAVAIL' };
type Marked = Attempt & { readonly mark: number };

/**
 * Tries it from a namespace, with a port of its own that is known wherever the packets pass. A connection
 * is closed as soon as it is there.
 */
export async function attemptConnection(
  components: PingComponents,
  netns: Netns,
  attempt: Marked & { readonly pingMark: number },
): Promise<Outcome> {
  const { address, mark, mtu, port, protocol } = attempt;
  // A ping that arrives, or is dropped, says nothing of what is sent to a port.
  const id = port > 0 ? attempt.pingMark : mark;
  const pinged = (bytes: number) =>
    ping(components, { netns, address, bytes, id, timeoutMs: PING_MS });
  const connect = protocol === 'tcp' ? connectOut : sendOut;
  const { kernel } = components;
  // The port of this attempt is none of those that programs get.
  const isLast = port > 0 && protocol === 'tcp' && isOutOfPorts(kernel, netns, attempt);
  const [replyMs, result] = await Promise.all([
    pinged(SMALL_PACKET_BYTES),
    isLast ? NO_PORT : port > 0 ? connect(components, netns, attempt) : undefined,
  ]);
  const passes = async (bytes: number) => (await pinged(bytes)) !== undefined;
  const isThere = replyMs !== undefined || result?.kind === 'answered';
  const lost = mtu && isThere ? await lossOf(() => passes(SMALL_PACKET_BYTES)) : undefined;
  return {
    ...(result ?? { kind: replyMs === undefined ? 'silent' : 'answered' }),
    mark,
    ...sourceTo(kernel, netns, address),
    ...(replyMs === undefined ? {} : { replyMs }),
    ...(lost ? { lost } : {}),
    ...(mtu && replyMs !== undefined ? { largest: await discoverPathMtu(passes, mtu) } : {}),
  };
}

/**
 * Behind a device that carries less, the first large packet in each direction is lost, and tells its sender
 * to divide the next ones. Then all is well.
 */
export async function discoverPathMtu(
  passes: (bytes: number) => Promise<boolean>,
  mtu: number,
): Promise<number> {
  const largest = await largestPacket(passes, mtu);
  return largest < mtu && (await passes(mtu)) ? mtu : largest;
}

function sendOut(
  { clock, kernel }: PingComponents,
  netns: Netns,
  { address, mark, port, timeoutMs }: Marked,
): Promise<Result> {
  return new Promise((resolve) => {
    const { fd } = kernel.openSocket(netns, {
      protocol: 'udp',
      address: anyOf(address),
      port: mark,
    });
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
    const finish = (result: Result) => {
      timer.cancel();
      socket.removeAllListeners().on('error', () => {});
      socket.close();
      resolve(result);
    };
    const timer = clock.setTimer(timeoutMs, () => finish({ kind: 'silent' }));
    socket.on('error', (error) => finish(failureOf(error)));
    socket.on('message', () => finish({ kind: 'answered' }));
    // Only a socket with one peer hears that the peer refuses.
    socket.bind({ fd }, () => socket.connect(port, address, () => socket.send(DATAGRAM)));
  });
}

/** Each attempt gets the next of the watched ports, so that two of them are not mixed up. */
export class Marks {
  #next: number;

  constructor(first: number) {
    this.#next = first;
  }

  take(): number {
    const { first, last } = WATCHED_PORTS;
    const mark = this.#next;
    this.#next = mark >= last ? first : mark + 1;
    return mark;
  }
}
