import { ipBytes, text, u8, u16be, u32 } from '../netlink/message.ts';

export interface Device {
  readonly name: string;
  readonly index: number;
}

/** The known fields of a connection's first packet. A rule on any other field may match. */
export interface Packet {
  /** Default is IPv4. */
  readonly isIpv6?: boolean;
  readonly protocol: 'tcp' | 'udp' | 'esp';
  /** Absent for ESP. */
  readonly destinationPort?: number;
  readonly source?: string;
  readonly destination?: string;
  readonly input?: Device;
  readonly output?: Device;
  /** DNAT has been applied. */
  readonly isTranslated: boolean;
}

/** Header field offsets, and the protocol numbers of IPv4 and IPv6. */
const IPV4 = { protocol: 9, source: 12, destination: 16, addressSize: 4 } as const;
const IPV6 = { protocol: 6, source: 8, destination: 24, addressSize: 16 } as const;
const PROTOCOLS = { tcp: 6, udp: 17, esp: 50 } as const;
const BASE = { NETWORK: 1, TRANSPORT: 2 } as const;
const NAME_SIZE = 16;
const STATE_NEW = 8;
const STATUS_DNAT = 0x20;
const ETHERTYPE = { ipv4: 0x0800, ipv6: 0x86dd } as const;
const NFPROTO = { ipv4: 2, ipv6: 10 } as const;

/** The value that a `meta` expression loads; keys are from `enum nft_meta_keys`. */
export function metaOf(packet: Packet, key: number): Buffer | undefined {
  const nameOf = (device: Device | undefined) =>
    device && Buffer.concat([text(device.name), Buffer.alloc(NAME_SIZE)], NAME_SIZE);
  const family = packet.isIpv6 ? 'ipv6' : 'ipv4';
  switch (key) {
    case 1:
      return u16be(ETHERTYPE[family]);
    case 4:
      return packet.input && u32(packet.input.index);
    case 5:
      return packet.output && u32(packet.output.index);
    case 6:
      return nameOf(packet.input);
    case 7:
      return nameOf(packet.output);
    case 15:
      return u8(NFPROTO[family]);
    case 16:
      return u8(PROTOCOLS[packet.protocol]);
    default:
      return undefined;
  }
}

/** The value that a `ct` expression loads: state, direction or status. */
export function trackedOf(packet: Packet, key: number): Buffer | undefined {
  if (key === 0) return u32(STATE_NEW);
  if (key === 1) return u8(0);
  return key === 2 ? u32(packet.isTranslated ? STATUS_DNAT : 0) : undefined;
}

/** The header bytes that a `payload` expression loads, if known. */
export function payloadOf(
  packet: Packet,
  base: number,
  offset: number,
  size: number,
): Buffer | undefined {
  const header = packet.isIpv6 ? IPV6 : IPV4;
  const address = (at: number, ip: string | undefined) => {
    const isInside = offset >= at && offset + size <= at + header.addressSize;
    return isInside && ip ? ipBytes(ip).subarray(offset - at, offset - at + size) : undefined;
  };
  if (base === BASE.TRANSPORT) {
    const { destinationPort: port } = packet;
    return port !== undefined && offset === 2 && size === 2 ? u16be(port) : undefined;
  }
  if (base !== BASE.NETWORK) return undefined;
  if (offset === header.protocol && size === 1) return u8(PROTOCOLS[packet.protocol]);
  return address(header.source, packet.source) ?? address(header.destination, packet.destination);
}
