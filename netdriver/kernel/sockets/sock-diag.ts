import ipaddr from 'ipaddr.js';
import { AF_INET, AF_INET6 } from '../netlink/constants.ts';
import { decodeAttributes, ipText, NLM_F_DUMP } from '../netlink/message.ts';
import { NETLINK, NetlinkSocket } from '../netlink/socket.ts';
import type { Connection, Listener } from '../types.ts';

const SOCK_DIAG_BY_FAMILY = 20;
const IPPROTO_TCP = 6;
const TCP_ESTABLISHED = 1;
const TCP_LISTEN = 10;
const INET_DIAG_INFO = 2;
/** Offsets in struct inet_diag_msg, which attributes follow. */
const MESSAGE = { peer: 24, sendQueue: 60, bytes: 72 };
/** Offsets in struct tcp_info, as of Linux 4.6. */
const INFO = {
  msSinceSent: 44,
  msSinceReceived: 52,
  segmentsIn: 152,
  segmentsOut: 156,
  bytes: 160,
};
/** The size of struct inet_diag_req_v2. */
const REQUEST_BYTES = 56;

/** An empty dump may come from a kernel without `tcp_diag`, until one has had a socket. */
let isSupported = false;

/**
 * The listening TCP sockets of the current namespace; undefined if the kernel may lack sock_diag.
 * Reading /proc/net/tcp instead walks the host's whole connection table, which takes milliseconds.
 */
export function tcpListeners(): Listener[] | undefined {
  try {
    const found = dump(TCP_LISTEN).map(decode);
    isSupported ||= found.length > 0;
    return isSupported ? found : undefined;
  } catch {
    return undefined;
  }
}

/**
 * The TCP connections of the current namespace. On a busy one this side owes data: its peer sent last, or what it
 * sent is still queued. An idle keep-alive connection is neither. Empty if the kernel lacks sock_diag.
 */
export function tcpConnections(which: 'busy' | 'all'): Connection[] {
  try {
    return dump(TCP_ESTABLISHED, INET_DIAG_INFO)
      .filter((body) => which === 'all' || isBusy(body))
      .map((body) => ({ port: decode(body).port, peer: peerOf(body) }));
  } catch {
    return [];
  }
}

/** An IPv6 socket can have an IPv4 peer. */
function peerOf(body: Buffer): string {
  return ipaddr.process(addressAt(body, MESSAGE.peer)).toString();
}

function isBusy(body: Buffer): boolean {
  const info = decodeAttributes(body.subarray(MESSAGE.bytes)).get(INET_DIAG_INFO);
  if (!info || info.length < INFO.bytes || info.readUInt32LE(INFO.segmentsIn) === 0) return false;
  return (
    info.readUInt32LE(INFO.segmentsOut) === 0 ||
    info.readUInt32LE(INFO.msSinceReceived) < info.readUInt32LE(INFO.msSinceSent) ||
    body.readUInt32LE(MESSAGE.sendQueue) > 0
  );
}

function dump(state: number, extension = 0): Buffer[] {
  const socket = new NetlinkSocket(NETLINK.SOCK_DIAG);
  try {
    return [AF_INET, AF_INET6].flatMap((family) => {
      const body = Buffer.alloc(REQUEST_BYTES);
      body.set([family, IPPROTO_TCP, extension && 1 << (extension - 1)]);
      body.writeUInt32LE(1 << state, 4);
      const request = { type: SOCK_DIAG_BY_FAMILY, flags: NLM_F_DUMP, body };
      return socket.dump(request, 'list sockets');
    });
  } finally {
    socket.close();
  }
}

/** struct inet_diag_msg. */
function decode(body: Buffer): Listener {
  return { protocol: 'tcp', address: addressAt(body, 8), port: body.readUInt16BE(4) };
}

function addressAt(body: Buffer, offset: number): string {
  return ipText(body.subarray(offset, offset + (body[0] === AF_INET ? 4 : 16)));
}
