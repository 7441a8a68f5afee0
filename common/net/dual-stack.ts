import * as cidr from './cidr.ts';

/** The IPv4 and the IPv6 subnet (CIDR) of a dual-stack network. */
export interface SubnetPair {
  readonly ipv4: string;
  readonly ipv6: string;
}

/**
 * The IPv6 address of the dual-stack endpoint with this IPv4 address. Both have the same offset in
 * their subnets, so the IPv6 address needs no allocation, announcement or lookup.
 */
export function pairedIpv6Of(ipv4: string, pair: SubnetPair): string {
  const offset = toIp(ipv4).value - toSubnet(pair.ipv4).first;
  return cidr.formatIp({ family: 6, value: toSubnet(pair.ipv6).first + offset });
}

/** The inverse of `pairedIpv6Of`; undefined if the offset is outside the IPv4 subnet. */
export function pairedIpv4Of(ipv6: string, pair: SubnetPair): string | undefined {
  const subnet = toSubnet(pair.ipv4);
  const offset = toIp(ipv6).value - toSubnet(pair.ipv6).first;
  const ip = { family: 4, value: subnet.first + offset } as const;
  return cidr.contains(subnet, ip) ? cidr.formatIp(ip) : undefined;
}

const ORDINALS_PREFIX = 8;

/**
 * Endpoints of an IPv6-only network are numbered with placeholder IPv4 addresses, called ordinals:
 * 0.0.0.21 stands for `fd00:1::15`. 0.0.0.0/8 is reserved (RFC 1122), so ordinals collide with no
 * host, route or pool, and no interface gets one. Returns the subnet of ordinals for an IPv6 subnet;
 * its size limits the number of endpoints.
 */
export function ordinalsOf(ipv6: string): string {
  const [, prefix] = ipv6.split('/');
  return `0.0.0.0/${Math.max(ORDINALS_PREFIX, Number(prefix) - 96)}`;
}

/** The ordinal of an address in an IPv6 subnet; undefined if its offset is out of range. */
export function ordinalOf(ipv6: string, subnet: string): string | undefined {
  return pairedIpv4Of(ipv6, { ipv4: ordinalsOf(subnet), ipv6: subnet });
}

/** Whether an IPv4 address or subnet is a placeholder: see `ordinalsOf`. */
export function isOrdinal(ipv4: string): boolean {
  return ipv4.startsWith('0.');
}

/** Whether the IPv6 subnet has an address for every address of the IPv4 subnet. */
export function canPairAll({ ipv4, ipv6 }: SubnetPair): boolean {
  const [v4, v6] = [toSubnet(ipv4), toSubnet(ipv6)];
  return v6.last - v6.first >= v4.last - v4.first;
}

/** Whether two subnets (CIDR) have an address in common. */
export function overlaps(a: string, b: string): boolean {
  return cidr.overlaps(toSubnet(a), toSubnet(b));
}

/** The subnet of an IPv6 address in CIDR: `fd00:1::/64` for `fd00:1::15/64`. */
export function ipv6SubnetOf(address: string): string {
  return cidr.formatSubnet(toSubnet(address));
}

/** The canonical text form of an IPv6 address. */
export function canonicalIpv6(text: string): string {
  return cidr.formatIp({ family: 6, value: toIp(text).value });
}

function toIp(text: string): cidr.Ip {
  const ip = cidr.parseIp(text);
  if (!ip) throw new RangeError(`${text} is not an IP address`);
  return ip;
}

/** A missing prefix length counts as 0. */
function toSubnet(text: string): cidr.Subnet {
  const [address = '', prefix = ''] = text.split('/');
  return cidr.subnetAt(toIp(address), Number(prefix));
}
