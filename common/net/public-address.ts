import { contains, parseIp, parseSubnet } from './cidr.ts';

/** Private, shared (mesh VPNs, carrier NAT), loopback, link-local and unspecified addresses. */
const UNROUTED = [
  ...['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10'],
  ...['127.0.0.0/8', '169.254.0.0/16', '0.0.0.0/32', 'fc00::/7', 'fe80::/10', '::/127'],
].flatMap((cidr) => parseSubnet(cidr) ?? []);

/** Whether `text` is an IP address that hosts on the internet may be able to reach. */
export function isPublicAddress(text: string): boolean {
  const ip = parseIp(text);
  return ip !== undefined && !UNROUTED.some((subnet) => contains(subnet, ip));
}
