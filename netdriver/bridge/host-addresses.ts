import { DATA_PATH_LIMITS } from '../../common/limits/data-path.ts';
import { isLoopback } from '../../common/net/loopback.ts';
import { ipOf } from '../base/ipv4.ts';
import type { NamespaceState } from '../kernel/types.ts';
import { foreignBridges } from './forward-policy.ts';

/** The addresses from which the host may reach other nodes: all but those on bridges of containers and VMs. */
export function hostAddresses({ addresses, ipv6, links }: NamespaceState): string[] {
  const guests = foreignBridges(links, []).flatMap((one) => (one.isForGuests ? [one.name] : []));
  const ofFamily = (all: NamespaceState['addresses']) =>
    all
      .filter(({ dev }) => !guests.includes(dev))
      .map(({ address }) => ipOf(address))
      .filter((ip) => !isLoopback(ip))
      .slice(0, DATA_PATH_LIMITS.addresses.max / 2);
  return [...new Set([...ofFamily(addresses), ...ofFamily(ipv6.addresses)])];
}
