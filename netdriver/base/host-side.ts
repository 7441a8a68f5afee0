import { pairedIpv4Of, pairedIpv6Of } from '../../common/net/dual-stack.ts';
import { bounds, contains, formatIp, isIp, parseCidr, parseIp } from './ipv4.ts';

/** Addresses that nobody has, since they were never given out (RFC 1112). */
export const HOST_SIDE = '240.0.0.0/4';
/** The same of IPv6, from the block that no router passes on (RFC 6666). */
export const HOST_SIDE_IPV6 = '100::f000:0/100';

const PAIR = { ipv4: HOST_SIDE, ipv6: HOST_SIDE_IPV6 };

/**
 * An address of the ingress network as the host names it on the way to the ingress sandbox: the host
 * itself may have a neighbour with the same one.
 */
export function hostSideOf(ip: string): string {
  const { first, last } = bounds(parseCidr(HOST_SIDE));
  return formatIp(first + (parseIp(ip) % (last - first + 1)));
}

/** Where clients by IPv6 are led, of a service for which those by IPv4 are led to `hostSide`. */
export function hostSideIpv6Of(hostSide: string): string {
  return pairedIpv6Of(hostSide, PAIR);
}

export function isHostSide(ip: string): boolean {
  if (ip.includes(':')) return pairedIpv4Of(ip, PAIR) !== undefined;
  return isIp(ip) && contains(HOST_SIDE, ip);
}
