import { ipv6SubnetOf, overlaps } from '../../common/net/dual-stack.ts';
import { addressesOf } from '../base/dual-stack.ts';
import { ipOf, subnetOf } from '../base/ipv4.ts';
import { GATEWAY_NETWORK } from '../base/names.ts';
import { prefixLength } from '../bridge/host-routes.ts';
import { ownAddresses, type Sandbox } from '../sandbox/sandbox.ts';
import type { RouteOverlap } from './types.ts';

/** Per subnet: a router may have thousands of routes within one. */
const ROUTES_MAX = 32;

/** The host routes (CIDR) that overlap a container's subnets, longest prefix first. */
export function routeOverlaps(
  { egress, endpoints }: Pick<Sandbox, 'egress' | 'endpoints'>,
  routes: readonly string[],
): RouteOverlap[] {
  const interfaces = [...endpoints.values()].map((endpoint) => ({
    network: endpoint.config.network.name,
    addresses: ownAddresses(endpoint),
    isEgress: endpoint.ifname === egress?.ifname,
  }));
  if (egress && !egress.networkId) {
    const addresses = addressesOf(egress, egress.address);
    interfaces.push({ network: GATEWAY_NETWORK, addresses, isEgress: true });
  }
  return interfaces.flatMap(({ addresses, isEgress, network }) =>
    addresses.flatMap((address) => {
      const isIpv6 = address.includes(':');
      const subnet = isIpv6 ? ipv6SubnetOf(address) : subnetOf(address);
      const own = `${ipOf(address)}/${isIpv6 ? 128 : 32}`;
      return routes
        .filter((route) => overlaps(route, subnet))
        .sort((a, b) => prefixLength(b) - prefixLength(a))
        .slice(0, ROUTES_MAX)
        .map((route) => {
          const takesOwn = overlaps(route, own) && prefixLength(route) >= prefixLength(subnet);
          return { network, subnet, route, divertsReplies: isEgress && takesOwn };
        });
    }),
  );
}
