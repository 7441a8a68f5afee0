import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { ipBytes, ipText } from '../netlink/message.ts';
import type { Listener } from '../types.ts';
import { tcpListeners } from './sock-diag.ts';

/** Socket states in /proc/net: listening for TCP, unconnected for UDP. */
const WAITING = { tcp: '0A', udp: '07' } as const;

/** A row whose peer has a port. */
const CONNECTION_ROW = /^ *\d+: \S+ \w+:(?!0000)\w{4} /m;
/** ESTABLISHED, SYN_RECV, or FIN_WAIT1, in which the end of a response may still be unsent. */
const OPEN_IPV4_ROW = /: (?:0{16}FFFF0000)?(\w{8}):(\w{4}) (?:\w{24})?(\w{8}):\w{4} 0[134] /g;
const PAGE_BYTES = 4_096;

/** The prefix of an IPv4-mapped IPv6 address, in 4-byte words. */
const MAPPED = 'FFFF0000';

/** The listening sockets of the current namespace. */
export function listeners(): Listener[] {
  return [...(tcpListeners() ?? readTables('tcp')), ...readTables('udp')];
}

function readTables(protocol: Listener['protocol']): Listener[] {
  return [protocol, `${protocol}6`].flatMap((table) => {
    try {
      const path = `/proc/thread-self/net/${table}`;
      return protocol === 'tcp'
        ? parseListeners(readListeningRows(path), 'tcp')
        : parseListeners(readFileSync(path, 'utf8'), 'udp');
    } catch {
      return []; // There is no IPv6.
    }
  });
}

/** The kernel lists listening TCP sockets first, so the connections of a busy host are not read. */
function readListeningRows(path: string): string {
  const fd = openSync(path, 'r');
  try {
    const page = Buffer.allocUnsafe(PAGE_BYTES);
    let text = '';
    for (;;) {
      const rows = page.toString('latin1', 0, readSync(fd, page));
      text += rows;
      if (rows === '' || CONNECTION_ROW.test(rows)) return text;
    }
  } finally {
    closeSync(fd);
  }
}

/** Counts the connections to an address in the current namespace. */
export function connectionsTo(address: string, port: number): number {
  return ['tcp', 'tcp6'].reduce((sum, table) => {
    try {
      const text = readFileSync(`/proc/thread-self/net/${table}`, 'utf8');
      return sum + countConnections(text, address, port);
    } catch {
      return sum; // There is no IPv6.
    }
  }, 0);
}

/** The IPv4 peer of each open connection to a local port of `addresses`, in the current namespace. */
export function connectedPeers(addresses: readonly string[], ports: readonly number[]): string[] {
  return ['tcp', 'tcp6'].flatMap((table) => {
    try {
      return parsePeers(readFileSync(`/proc/thread-self/net/${table}`, 'utf8'), addresses, ports);
    } catch {
      return []; // There is no IPv6.
    }
  });
}

function parsePeers(
  text: string,
  addresses: readonly string[],
  ports: readonly number[],
): string[] {
  const own = addresses.map((ip) => ipBytes(ip).swap32().toString('hex').toUpperCase());
  const peers: string[] = [];
  for (const [, local = '', port = '', peer = ''] of text.matchAll(OPEN_IPV4_ROW)) {
    if (own.includes(local) && ports.includes(Number.parseInt(port, 16))) peers.push(peer);
  }
  return peers.map((peer) => ipText(Buffer.from(peer, 'hex').swap32()));
}

/** The number of TCP connections accepted so far in the current namespace. */
export function acceptedConnections(): number {
  // A line with the names, and one with the values.
  const [names = [], values = []] = readFileSync('/proc/thread-self/net/snmp', 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('Tcp:'))
    .map((line) => line.split(' '));
  return Number(values[names.indexOf('PassiveOpens')] ?? 0);
}

/** The number of packets that these devices of the current namespace have received so far. */
export function receivedPackets(devices: readonly string[]): number {
  return readFileSync('/proc/thread-self/net/dev', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/[:\s]+/))
    .filter(([name = '']) => name !== '' && devices.includes(name))
    .reduce((sum, [, , packets]) => sum + Number(packets), 0);
}

/** An IPv6 socket can have an IPv4 peer, shown as an IPv4-mapped address. */
export function countConnections(text: string, address: string, port: number): number {
  const bytes = ipBytes(address).swap32().toString('hex').toUpperCase();
  const peer = `${bytes}:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const peers = text.split('\n').map((row) => row.trim().split(/\s+/)[2]);
  return peers.filter((one) => one === peer || one?.endsWith(`${MAPPED}${peer}`)).length;
}

/** From rows such as `0: 0B00007F:9A3F 00000000:0000 0A …`, whose addresses are in words of 4 bytes. */
export function parseListeners(text: string, protocol: 'tcp' | 'udp'): Listener[] {
  return text
    .split('\n')
    .slice(1)
    .flatMap((row) => {
      const [, local = '', , state] = row.trim().split(/\s+/);
      if (state !== WAITING[protocol]) return [];
      const [address = '', port = ''] = local.split(':');
      const bytes = Buffer.from(address, 'hex').swap32();
      return [{ protocol, address: ipText(bytes), port: Number.parseInt(port, 16) }];
    });
}
