import { CLUSTER_LIMITS } from '../../common/limits/cluster.ts';
import { isPublicAddress } from '../../common/net/public-address.ts';
import type { InterfaceAddress } from '../../proto/gen/swarm/types.ts';
import { ipOf } from '../base/ipv4.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import { HOST, type Kernel } from '../kernel/types.ts';

/** The first public address of each interface and family, IPv4 first. Our bridges are left out. */
export function publicAddressesOf(
  kernel: Pick<Kernel, 'state'>,
  { bridges }: Pick<HostFirewall, 'bridges'>,
): InterfaceAddress[] {
  const { addresses, ipv6 } = kernel.state(HOST);
  const ours = new Set(bridges.map(({ device }) => device));
  return [addresses, ipv6.addresses]
    .flatMap((ofFamily) => {
      const found = new Map<string, InterfaceAddress>();
      for (const { dev: device, address } of ofFamily) {
        const ip = ipOf(address);
        if (!ours.has(device) && !found.has(device) && isPublicAddress(ip))
          found.set(device, { device, ip });
      }
      return [...found.values()];
    })
    .slice(0, CLUSTER_LIMITS.publicAddresses.max);
}
