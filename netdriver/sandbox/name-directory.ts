import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { endpointIpv6, ipv4For, ipv6For } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import type { NetworkRecords } from '../records/network-records.ts';
import type { Records } from '../records/records.ts';
import { buildNameTable, linkTable, type NameTable } from '../resolver/name-table.ts';
import { OverlayNames } from '../resolver/overlay-names.ts';
import type { NetworkConfig } from '../types.ts';
import type { Sandbox } from './sandbox.ts';

interface Components {
  readonly records: Pick<Records, 'of'>;
  /** Every sandbox of this node. */
  readonly sandboxes: () => Iterable<Sandbox>;
  /** The ingress network, where published ports have their names. */
  readonly ingressId: () => string | undefined;
}

/** The name tables of all networks. That of a bridge is built at the first query after a change. */
export class NameDirectory {
  readonly #components: Components;
  readonly #localTables = new Map<string, NameTable>();
  readonly #overlays = new WeakMap<NetworkRecords, OverlayNames>();
  /** Counts the changes of the ingress network, whose named ports are found through every overlay. */
  #ingressVersion = 0;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Call after the endpoints of a bridge changed. */
  invalidate(networkId: string): void {
    this.#localTables.delete(networkId);
  }

  /** Call after the records of an overlay changed. */
  follow({ id, ingress, name }: NetworkConfig): void {
    if (ingress) this.#ingressVersion += 1;
    else this.#overlayNames({ id, name }).follow();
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
    if (network.driver === 'overlay') {
      return this.#overlayNames(network).table({
        ipv6Of: (ip) => ipv6For(network, ip),
        ipv4Of: (ip) => ipv4For(network, ip),
      });
    }
    const table = this.#localTables.get(network.id) ?? this.#localTable(network);
    this.#localTables.set(network.id, table);
    return table;
  }

  #overlayNames({ id, name }: Pick<NetworkConfig, 'id' | 'name'>): OverlayNames {
    const { records, ingressId } = this.#components;
    const own = records.of(id);
    const ingress = {
      version: () => this.#ingressVersion,
      endpoints: (group: string) => {
        const networkId = ingressId();
        return networkId ? records.of(networkId).endpoints(group) : [];
      },
    };
    const names = this.#overlays.get(own) ?? new OverlayNames({ records: own, ingress }, name);
    this.#overlays.set(own, names);
    return names;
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
