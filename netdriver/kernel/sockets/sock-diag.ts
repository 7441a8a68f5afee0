import { ipText, NLM_F_DUMP } from '../netlink/message.ts';
import { NETLINK, NetlinkSocket } from '../netlink/socket.ts';
import type { Listener } from '../types.ts';

const SOCK_DIAG_BY_FAMILY = 20;
const AF_INET = 2;
const AF_INET6 = 10;
const IPPROTO_TCP = 6;
const TCP_LISTEN = 10;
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
    const found = dump();
    isSupported ||= found.length > 0;
    return isSupported ? found : undefined;
  } catch {
    return undefined;
  }
}

function dump(): Listener[] {
  const socket = new NetlinkSocket(NETLINK.SOCK_DIAG);
  try {
    return [AF_INET, AF_INET6].flatMap((family) => {
      const body = Buffer.alloc(REQUEST_BYTES);
      body.set([family, IPPROTO_TCP]);
      body.writeUInt32LE(1 << TCP_LISTEN, 4);
      const request = { type: SOCK_DIAG_BY_FAMILY, flags: NLM_F_DUMP, body };
      return socket.dump(request, 'list listening sockets').map(decode);
    });
  } finally {
    socket.close();
  }
}

/** struct inet_diag_msg. */
function decode(body: Buffer): Listener {
  const address = body.subarray(8, body[0] === AF_INET ? 12 : 24);
  return { protocol: 'tcp', address: ipText(address), port: body.readUInt16BE(4) };
}
