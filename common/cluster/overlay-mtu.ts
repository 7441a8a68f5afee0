import type { EncryptionStage } from '../../proto/gen/swarm/data_path.ts';
import { invalid } from '../base/errors.ts';
import {
  encryptionOf,
  IPV4_MTU_MIN,
  IPV6_MTU_MIN,
  MTU_OPTION,
} from '../docker/networks/network-options.ts';

const DEFAULT_MTU = 1500;
/** The size of the outer IP header, in bytes. */
const IP_HEADER = { ipv4: 20, ipv6: 40 } as const;
/** UDP, VXLAN and inner Ethernet headers. */
const VXLAN_OVERHEAD = 8 + 8 + 14;

/** ESP header, counter and tag. */
const ESP_OVERHEAD = 8 + 8 + 8;
/** Outer UDP header, VXLAN header, inner Ethernet header and ESP trailer. */
const ENCRYPTED_OVERHEAD = 8 + 8 + 14 + 2;

/** Outer UDP header, WireGuard header and tag. */
const WIREGUARD_OVERHEAD = 8 + 16 + 16;

interface Underlay {
  readonly options: Readonly<Record<string, string>>;
  /** Whether the underlay is IPv6. */
  readonly isOverIpv6?: boolean;
  /** The swarm's. Every stage but the first needs the MTU of WireGuard. */
  readonly encryptionStage?: EncryptionStage | undefined;
}

/** The underlay MTU, in bytes. */
export function outerMtu({ options }: Underlay): number {
  const asked = Number(options[MTU_OPTION]);
  return asked > 0 ? asked : DEFAULT_MTU;
}

export function overlayMtu({ options, isOverIpv6, encryptionStage }: Underlay): number {
  const header = IP_HEADER[isOverIpv6 ? 'ipv6' : 'ipv4'];
  const room = outerMtu({ options }) - header;
  switch (encryptionOf(options) ?? (encryptionStage ? 'wireguard' : undefined)) {
    case undefined:
      return room - VXLAN_OVERHEAD;
    // The ESP payload is padded to a multiple of 4 bytes.
    case 'esp':
      return Math.floor((room - ESP_OVERHEAD) / 4) * 4 - ENCRYPTED_OVERHEAD;
    // The WireGuard payload is a whole IP packet, padded to a multiple of 16 bytes.
    case 'wireguard':
      return Math.floor((room - WIREGUARD_OVERHEAD) / 16) * 16 - header - VXLAN_OVERHEAD;
  }
}

/** Whether the overlay MTU is large enough for IPv6. */
export function carriesIpv6(network: Underlay): boolean {
  return overlayMtu(network) >= IPV6_MTU_MIN;
}

/**
 * Throws SWM_INVALID_ARGUMENT if encapsulation leaves less than the minimum MTU of the network's
 * address families.
 */
export function checkOverlayMtu(network: Underlay, { ipv6 }: { ipv6: boolean }): void {
  const [family, needed] = ipv6 ? ['IPv6', IPV6_MTU_MIN] : ['IPv4', IPV4_MTU_MIN];
  const sizeWith = (mtu: number) =>
    overlayMtu({ ...network, options: { ...network.options, [MTU_OPTION]: String(mtu) } });
  const asked = outerMtu(network);
  let enough = asked;
  while (sizeWith(enough) < needed) enough += 1;
  if (enough === asked) return;
  throw invalid(
    `${MTU_OPTION}=${asked} gives containers an MTU of ${Math.max(sizeWith(asked), 0)} bytes, and ${family} needs ${needed}`,
    `The option sets the underlay MTU: use ${enough} or more${ipv6 ? ', or omit --ipv6' : ''}.`,
  );
}
