import { encryptionOf, IPV4_MTU_MIN, IPV6_MTU_MIN, MTU_OPTION } from '../docker/network-options.ts';
import { SwarmError } from '../errors.ts';

const DEFAULT_MTU = 1500;
/** Bytes of the outer header of IP. */
const IP_HEADER = { ipv4: 20, ipv6: 40 } as const;
/** UDP and VXLAN headers, and the inner one of Ethernet. */
const VXLAN_OVERHEAD = 8 + 8 + 14;

/** Header, counter and tag of ESP. */
const ESP_OVERHEAD = 8 + 8 + 8;
/** Outer UDP header, VXLAN header and inner Ethernet header, and what ESP adds behind the packet. */
const ENCRYPTED_OVERHEAD = 8 + 8 + 14 + 2;

/** Outer UDP header, then header and tag of WireGuard. */
const WIREGUARD_OVERHEAD = 8 + 16 + 16;

interface Underlay {
  readonly options: Readonly<Record<string, string>>;
  /** Packets travel between the nodes by IPv6. */
  readonly isOverIpv6?: boolean;
}

/** Bytes of the largest packet between nodes. */
export function outerMtu({ options }: Underlay): number {
  const asked = Number(options[MTU_OPTION]);
  return asked > 0 ? asked : DEFAULT_MTU;
}

export function overlayMtu({ options, isOverIpv6 }: Underlay): number {
  const header = IP_HEADER[isOverIpv6 ? 'ipv6' : 'ipv4'];
  const room = outerMtu({ options }) - header;
  switch (encryptionOf(options)) {
    case undefined:
      return room - VXLAN_OVERHEAD;
    // What is encrypted is a multiple of four bytes.
    case 'esp':
      return Math.floor((room - ESP_OVERHEAD) / 4) * 4 - ENCRYPTED_OVERHEAD;
    // It is a whole packet, filled up to a multiple of sixteen bytes.
    case 'wireguard':
      return Math.floor((room - WIREGUARD_OVERHEAD) / 16) * 16 - header - VXLAN_OVERHEAD;
  }
}

/** A device for smaller packets has no IPv6. */
export function carriesIpv6(network: Underlay): boolean {
  return overlayMtu(network) >= IPV6_MTU_MIN;
}

/** Throws SWM_INVALID_ARGUMENT when the headers between nodes leave too little for a family of the network. */
export function checkOverlayMtu(network: Underlay, { ipv6 }: { ipv6: boolean }): void {
  const [family, needed] = ipv6 ? ['IPv6', IPV6_MTU_MIN] : ['IPv4', IPV4_MTU_MIN];
  const sizeWith = (mtu: number) =>
    overlayMtu({ ...network, options: { ...network.options, [MTU_OPTION]: String(mtu) } });
  const asked = outerMtu(network);
  let enough = asked;
  while (sizeWith(enough) < needed) enough += 1;
  if (enough === asked) return;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `${MTU_OPTION}=${asked} leaves containers packets of ${Math.max(sizeWith(asked), 0)} bytes, and ${family} needs ${needed}`,
    {
      hint: `It is the size of packets between the nodes: say ${enough} or more${ipv6 ? ', or leave out --ipv6' : ''}.`,
    },
  );
}
