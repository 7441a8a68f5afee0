import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { endpointIpv6, ipv4For, ipv6For } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import type { Records } from '../records/records.ts';
import { buildNameTable, linkTable, type NameTable } from '../resolver/name-table.ts';
import { namedEndpoints } from '../resolver/named-endpoints.ts';
import type { NetworkConfig } from '../types.ts';
import type { Sandbox } from './sandbox.ts';

interface Components {
  readonly records: Pick<Records, 'endpoints' | 'nameHolders'>;
  /** Every sandbox of this node. */
  readonly sandboxes: () => Iterable<Sandbox>;
  /** The ingress network, where published ports have their names. */
  readonly ingressId: () => string | undefined;
}

/** The name tables of all networks, each built when asked for after a change. */
export class NameDirectory {
  readonly #components: Components;
  readonly #tables = new Map<string, NameTable>();

  constructor(components: Components) {
    this.#components = components;
  }

  /** Something about the network changed. Named ports are found through every other network. */
  invalidate(networkId: string): void {
    if (networkId === this.#components.ingressId()) this.#tables.clear();
    else this.#tables.delete(networkId);
  }

  /**
   * What a container sees: its own links, then user overlays, then local networks; ingress has no names.
   */
  tablesFor(sandbox: Sandbox): NameTable[] {
    const networks = [...sandbox.endpoints.values()]
      .map(({ config }) => config.network)
      .filter((network) => !network.ingress && network.name !== 'bridge');
    const rank = (driver: string) => (driver === 'overlay' ? 0 : 1);
    const tables = networks
      .sort((a, b) => rank(a.driver) - rank(b.driver))
      .map((network) => ({ table: this.#table(network), id: network.id }));
    const linked = tables.flatMap(({ id, table }) => {
      const { links } = sandbox.endpoints.get(id)?.config ?? {};
      return links ? [linkTable(table, links)] : [];
    });
    return [...linked, ...tables.map(({ table }) => table)];
  }

  #table(network: NetworkConfig): NameTable {
    const known = this.#tables.get(network.id);
    if (known) return known;
    const table =
      network.driver === 'overlay' ? this.#overlayTable(network) : this.#localTable(network);
    this.#tables.set(network.id, table);
    return table;
  }

  #overlayTable(network: NetworkConfig): NameTable {
    const { records, ingressId } = this.#components;
    const ingress = ingressId();
    const ingressRows: EndpointEntry[] = ingress ? records.endpoints(ingress) : [];
    const endpoints = namedEndpoints(records.nameHolders(network.id), ingressRows);
    return buildNameTable(network.name, endpoints, {
      ipv6Of: (ip) => ipv6For(network, ip),
      ipv4Of: (ip) => ipv4For(network, ip),
    });
  }

  #localTable(network: NetworkConfig): NameTable {
    const endpoints = [...this.#components.sandboxes()].flatMap((sandbox) => {
      const endpoint = sandbox.endpoints.get(network.id);
      if (!endpoint?.address) return [];
      const ipv6 = endpointIpv6(network, endpoint);
      return [{ ip: ipOf(endpoint.address), ipv6, names: sandbox.dnsNames(endpoint.config) }];
    });
    const ipv6ByIpv4 = new Map(endpoints.map(({ ip, ipv6 }) => [ip, ipv6]));
    const ipv4ByIpv6 = new Map(endpoints.map(({ ip, ipv6 }) => [ipv6, ip]));
    return buildNameTable(network.name, endpoints, {
      ipv6Of: (ip) => ipv6ByIpv4.get(ip),
      ipv4Of: (ip) => ipv4ByIpv6.get(canonicalIpv6(ip)),
    });
  }
}
