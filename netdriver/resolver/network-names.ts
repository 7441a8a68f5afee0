import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { ipv4For, ipv6For } from '../base/dual-stack.ts';
import type { NetworkConfig } from '../base/types.ts';
import {
  type AddressPairing,
  buildNameTable,
  type NamedEndpoint,
  type NameTable,
} from './name-table.ts';
import { ALL_NAMES, type NetworkTable, type Selection } from './selections.ts';

/** The endpoints of a service, or one standalone container: see `groupOf`. A bridge has a single group. */
export interface EndpointGroup {
  readonly id: string;
  readonly endpoints: readonly NamedEndpoint[];
}

/** All that the name table of a network is built from. */
export interface NetworkNames extends Pick<NetworkConfig, 'id' | 'name' | 'driver' | 'subnets'> {
  readonly groups: readonly EndpointGroup[];
}

export function networkTable(network: NetworkNames): NetworkTable {
  const endpoints = network.groups.flatMap((group) => group.endpoints);
  const pairing = network.driver === 'overlay' ? overlayPairing(network) : bridgePairing(endpoints);
  const tables = new WeakMap<Selection, NameTable>();
  const select = (selection: Selection): NameTable => {
    const known = tables.get(selection);
    if (known) return known;
    const picked = endpoints.flatMap((endpoint) => selection.pick(endpoint, network.name) ?? []);
    const table = buildNameTable(network.name, picked, pairing);
    tables.set(selection, table);
    return table;
  };
  return { ...select(ALL_NAMES), select };
}

export function overlayPairing(network: Pick<NetworkConfig, 'subnets'>): AddressPairing {
  return { ipv6Of: (ip) => ipv6For(network, ip), ipv4Of: (ip) => ipv4For(network, ip) };
}

function bridgePairing(endpoints: readonly NamedEndpoint[]): AddressPairing {
  const ipv6ByIpv4 = new Map(endpoints.map(({ ip, ipv6 }) => [ip, ipv6]));
  const ipv4ByIpv6 = new Map(endpoints.map(({ ip, ipv6 }) => [ipv6, ip]));
  return { ipv6Of: (ip) => ipv6ByIpv4.get(ip), ipv4Of: (ip) => ipv4ByIpv6.get(canonicalIpv6(ip)) };
}
