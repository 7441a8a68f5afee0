import { createSocket } from 'node:dgram';
import type { Clock } from '../../common/async/clock.ts';
import type { Kernel, Netns } from '../kernel/types.ts';

/** Types of messages, and bytes of the header before them. */
const ICMP = { type: 'udp4', any: '0.0.0.0', request: 8, reply: 0, header: 20 } as const;
const ICMPV6 = { type: 'udp6', any: '::', request: 128, reply: 129, header: 40 } as const;
const ICMP_HEADER = 8;
/** A port must be named, and is ignored. */
const ANY_PORT = 1;
/** For both families. */
const GROUPS = 'net.ipv4.ping_group_range';

export interface PingComponents {
  readonly kernel: Kernel;
  readonly clock: Clock;
}

export interface PingInit {
  readonly netns: Netns;
  readonly address: string;
  /** Of the sender; default is the kernel's choice. */
  readonly source?: string;
  readonly bytes: number;
  readonly timeoutMs: number;
  /** Of the request; default is any. */
  readonly id?: number;
  /** Sends one unfragmented packet, also if the namespace has cached a lower path MTU. */
  readonly ignoresPmtu?: boolean;
}

/**
 * Milliseconds until the answer to an ICMP echo request of `bytes` with all headers of IP; undefined when
 * none comes in time. Every kernel answers, whatever runs there.
 */
export function ping(
  { clock, kernel }: PingComponents,
  { address, bytes, id = 0, ignoresPmtu = false, netns, source, timeoutMs }: PingInit,
): Promise<number | undefined> {
  const icmp = address.includes(':') ? ICMPV6 : ICMP;
  const fd = openPing(kernel, netns, { address: source ?? icmp.any, port: id, ignoresPmtu });
  const request = Buffer.alloc(bytes - icmp.header);
  request[0] = icmp.request;
  return new Promise((resolve) => {
    const socket = createSocket(icmp.type);
    const start = clock.monotonic();
    const finish = (tookMs?: number) => {
      timer.cancel();
      socket.close();
      resolve(tookMs);
    };
    const timer = clock.setTimer(timeoutMs, () => finish());
    socket.on('message', (answer) => {
      if (answer[0] === icmp.reply && answer.length >= ICMP_HEADER) {
        finish(clock.monotonic() - start);
      }
    });
    // There is no way to it.
    socket.on('error', () => finish());
    socket.bind({ fd }, () => socket.send(request, ANY_PORT, address));
  });
}

/** Every address of the family that another one is of. */
export function anyOf(address: string): string {
  return address.includes(':') ? ICMPV6.any : ICMP.any;
}

/** The kernel lets nobody ping, not even root, before it is told to. Who else may is not changed by it. */
function openPing(
  kernel: Kernel,
  netns: Netns,
  from: { readonly address: string; readonly port: number; readonly ignoresPmtu: boolean },
): number {
  const groups = kernel.sysctl(netns, GROUPS);
  kernel.setSysctls(netns, { [GROUPS]: '0 0' });
  try {
    return kernel.openSocket(netns, { protocol: 'icmp', ...from }).fd;
  } finally {
    if (groups) kernel.setSysctls(netns, { [GROUPS]: groups });
  }
}
