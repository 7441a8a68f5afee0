import { ipBytes, u16be } from '../kernel/netlink/message.ts';
import type { Flow } from '../kernel/sockets/relay-sockets.ts';

/** Begins each header of version 2: no text of another protocol has it. */
const SIGNATURE = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1');
/** Version 2, for somebody else. */
const PROXIED = 0x21;
const TCP_OVER = { ipv4: 0x11, ipv6: 0x21 } as const;

/**
 * What the PROXY protocol (haproxy.org, proxy-protocol.txt) has a connection begin with: who its client is
 * and what it asked for. Version 1 is a line of text.
 */
export function proxyHeader(version: number, { source, destination }: Flow): Buffer {
  const isIpv6 = source.address.includes(':');
  if (version === 1) {
    const addresses = `${source.address} ${destination.address}`;
    const ports = `${source.port} ${destination.port}`;
    return Buffer.from(`PROXY TCP${isIpv6 ? 6 : 4} ${addresses} ${ports}\r\n`);
  }
  const body = Buffer.concat([
    ipBytes(source.address),
    ipBytes(destination.address),
    u16be(source.port),
    u16be(destination.port),
  ]);
  const family = isIpv6 ? TCP_OVER.ipv6 : TCP_OVER.ipv4;
  return Buffer.concat([SIGNATURE, Buffer.from([PROXIED, family]), u16be(body.length), body]);
}
