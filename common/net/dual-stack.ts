import ipaddr from 'ipaddr.js';

/** An IPv4 and an IPv6 subnet (CIDR) of the same endpoints. */
export interface SubnetPair {
  readonly ipv4: string;
  readonly ipv6: string;
}

/**
 * The IPv6 address of whoever has an IPv4 address on a network with both families: it is as far from the
 * beginning of its subnet. So nobody has to hand it out, announce it or look it up.
 */
export function pairedIpv6Of(ipv4: string, pair: SubnetPair): string {
  return formatIpv6(numberOf(ipv4) - firstOf(pair.ipv4) + firstOf(pair.ipv6));
}

/** The other way round; undefined for an address that is nobody's twin. */
export function pairedIpv4Of(ipv6: string, pair: SubnetPair): string | undefined {
  const distance = numberOf(ipv6) - firstOf(pair.ipv6);
  if (distance < 0n || distance >= sizeOf(pair.ipv4)) return undefined;
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(Number(firstOf(pair.ipv4) + distance));
  return bytes.join('.');
}

const ORDINALS_PREFIX = 8;

/**
 * Where a network has IPv6 alone, its endpoints are numbered as if they had IPv4: 0.0.0.21 stands for `fd00:1::15`.
 * These addresses are nobody's (RFC 1122), so they meet none of a host, a route or a pool, and no device has
 * one. The subnet of those that belong to an IPv6 subnet: so many endpoints can be there.
 */
export function ordinalsOf(ipv6: string): string {
  const [, prefix] = ipv6.split('/');
  return `0.0.0.0/${Math.max(ORDINALS_PREFIX, Number(prefix) - 96)}`;
}

/** That of an address in an IPv6 subnet; undefined for one that cannot be numbered. */
export function ordinalOf(ipv6: string, subnet: string): string | undefined {
  return pairedIpv4Of(ipv6, { ipv4: ordinalsOf(subnet), ipv6: subnet });
}

/** Whether an IPv4 address, or a subnet, only numbers endpoints. */
export function isOrdinal(ipv4: string): boolean {
  return ipv4.startsWith('0.');
}

/** Whether each address of the IPv4 subnet has its twin. */
export function canPairAll({ ipv4, ipv6 }: SubnetPair): boolean {
  return sizeOf(ipv6) >= sizeOf(ipv4);
}

/** Whether two subnets of one family have an address in common. */
export function overlaps(a: string, b: string): boolean {
  return firstOf(a) < firstOf(b) + sizeOf(b) && firstOf(b) < firstOf(a) + sizeOf(a);
}

/** The subnet of an IPv6 address in CIDR: `fd00:1::/64` for `fd00:1::15/64`. */
export function ipv6SubnetOf(address: string): string {
  return `${formatIpv6(firstOf(address))}/${address.split('/')[1]}`;
}

/** One text for one address, however it was written. */
export function canonicalIpv6(text: string): string {
  return formatIpv6(numberOf(text));
}

function formatIpv6(value: bigint): string {
  const bytes = Buffer.from(value.toString(16).padStart(32, '0'), 'hex');
  return ipaddr.fromByteArray([...bytes]).toString();
}

function numberOf(ip: string): bigint {
  return BigInt(`0x${Buffer.from(ipaddr.parse(ip).toByteArray()).toString('hex')}`);
}

function firstOf(subnet: string): bigint {
  const [ip = ''] = subnet.split('/');
  const value = numberOf(ip);
  return value - (value % sizeOf(subnet));
}

function sizeOf(subnet: string): bigint {
  const [ip = '', prefix = ''] = subnet.split('/');
  return 1n << BigInt((ip.includes(':') ? 128 : 32) - Number(prefix));
}
