import { closeSync } from 'node:fs';
import { lastPortDescriptor } from '../descriptor-limit.ts';
import { AF_INET, AF_INET6 } from '../netlink/constants.ts';
import { socketAddress } from '../netlink/message.ts';
import { syscall } from '../syscalls.ts';
import { isKernelError, KernelError, type L4Protocol, type PortReservation } from '../types.ts';

const SOCK_STREAM = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
const SOL_SOCKET = 1;
const SO_REUSEADDR = 2;
const SO_KEEPALIVE = 9;
const SO_REUSEPORT = 15;
const SO_ATTACH_FILTER = 26;
const IPPROTO_IPV6 = 41;
const IPV6_V6ONLY = 26;
/** The kernel lowers it to net.core.somaxconn. */
const MAX_BACKLOG = 65_535;
const BPF_RET = 0x06;
/** struct sock_fprog */
const FPROG_BYTES = 16;
const IPPROTO = { tcp: 0, udp: 0, sctp: 132, icmp: 1 } as const;
const IPPROTO_ICMPV6 = 58;
const IPPROTO_IP = 0;
const IP_MTU_DISCOVER = 10;
const IPV6_MTU_DISCOVER = 23;
/** The same value for IPv4 and IPv6. */
const PMTUDISC_OMIT = 5;

/**
 * Opens a socket in the current namespace, bound to an IPv4 or IPv6 address. An ICMP socket can ping; its
 * port is the echo identifier.
 */
export function openSocket(init: {
  protocol: L4Protocol | 'icmp';
  address: string;
  port: number;
  /** SOL_SOCKET options to enable. */
  options?: readonly number[];
  /** Sets IPV6_V6ONLY: `::` does not accept IPv4. */
  isIpv6Only?: boolean;
  /** Sends packets up to the device's MTU whatever path MTU is cached, and without DF. */
  ignoresPmtu?: boolean;
}): {
  fd: number;
  port: number;
} {
  const isStream = init.protocol === 'tcp' || init.protocol === 'sctp';
  const kind = isStream ? SOCK_STREAM : SOCK_DGRAM;
  const flags = kind | SOCK_NONBLOCK | SOCK_CLOEXEC;
  const family = init.address.includes(':') ? AF_INET6 : AF_INET;
  const isPing6 = init.protocol === 'icmp' && family === AF_INET6;
  const fd = syscall('socket', family, flags, isPing6 ? IPPROTO_ICMPV6 : IPPROTO[init.protocol]);
  try {
    if (kind === SOCK_STREAM) switchOn(fd, SO_REUSEADDR);
    for (const option of init.options ?? []) switchOn(fd, option);
    // Always set explicitly: the default differs between hosts.
    const only = Buffer.from([init.isIpv6Only ? 1 : 0, 0, 0, 0]);
    if (family === AF_INET6) syscall('setsockopt', fd, IPPROTO_IPV6, IPV6_V6ONLY, only, 4);
    if (init.ignoresPmtu) {
      const [level, option] =
        family === AF_INET6 ? [IPPROTO_IPV6, IPV6_MTU_DISCOVER] : [IPPROTO_IP, IP_MTU_DISCOVER];
      syscall('setsockopt', fd, level, option, Buffer.from([PMTUDISC_OMIT, 0, 0, 0]), 4);
    }
    const address = socketAddress(init.address, init.port);
    syscall('bind', fd, address, address.length);
    return { fd, port: boundPort(fd) };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/**
 * Listens on all addresses. The port can be shared, so that a new process can take over from the old one.
 * Accepted connections use keepalive.
 */
export function openListener(port: number): number {
  const { fd } = openAnywhere({ protocol: 'tcp', port, options: [SO_KEEPALIVE, SO_REUSEPORT] });
  return fd;
}

/** Listens on all addresses, and fails if another socket has the port. */
export function listenExclusively(port: number): number {
  const { fd } = openAnywhere({ protocol: 'tcp', port });
  try {
    syscall('listen', fd, MAX_BACKLOG);
    return fd;
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/**
 * An IPv4 socket for an outgoing connection. Unbound, it can share its port with connections to other
 * destinations.
 */
export function openConnector(): number {
  const fd = syscall('socket', AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  switchOn(fd, SO_KEEPALIVE);
  return fd;
}

let lastDescriptor: number | undefined;

/**
 * Holds a port with a socket that drops all packets. Normally DNAT rules divert them first; while the rules
 * are missing, an unanswered client retries, whereas an accepted one would hang. '' is all addresses of both
 * families; `::` and 0.0.0.0 are all of one.
 */
export function reservePort(protocol: L4Protocol, address: string, port: number): PortReservation {
  try {
    const init = { protocol, port };
    const socket = address
      ? openSocket({ ...init, address, isIpv6Only: address === '::' })
      : openAnywhere(init);
    try {
      lastDescriptor ??= lastPortDescriptor();
      if (socket.fd > lastDescriptor) {
        throw new KernelError('EMFILE', `more than ${lastDescriptor} files are open`);
      }
      dropAll(socket.fd);
      if (protocol !== 'udp') syscall('listen', socket.fd, 1);
    } catch (error) {
      closeSync(socket.fd);
      throw error;
    }
    return { port: socket.port, release: once(() => closeSync(socket.fd)) };
  } catch (error) {
    const isLacking =
      isKernelError(error, 'EPROTONOSUPPORT', 'ESOCKTNOSUPPORT') ||
      (address === '::' && isKernelError(error, 'EAFNOSUPPORT'));
    if (!isLacking || port === 0) throw error;
    return { port, release: () => {} };
  }
}

/** Falls back to IPv4 on a kernel without IPv6. */
function openAnywhere(init: Omit<Parameters<typeof openSocket>[0], 'address'>) {
  try {
    return openSocket({ ...init, address: '::' });
  } catch (error) {
    if (!isKernelError(error, 'EAFNOSUPPORT')) throw error;
    return openSocket({ ...init, address: '0.0.0.0' });
  }
}

function switchOn(fd: number, option: number): void {
  syscall('setsockopt', fd, SOL_SOCKET, option, Buffer.from([1, 0, 0, 0]), 4);
}

/** Attaches a one-instruction BPF filter (linux/filter.h) that drops every packet. */
function dropAll(fd: number): void {
  const filter = Buffer.from([BPF_RET, 0, 0, 0, 0, 0, 0, 0]);
  syscall('setfilter', fd, SOL_SOCKET, SO_ATTACH_FILTER, { len: 1, filter }, FPROG_BYTES);
}

function boundPort(fd: number): number {
  const address = Buffer.alloc(28);
  syscall('getsockname', fd, address, [address.length]);
  return address.readUInt16BE(2);
}

function once(fn: () => void): () => void {
  let done = false;
  return () => {
    if (done) return;
    done = true;
    fn();
  };
}
