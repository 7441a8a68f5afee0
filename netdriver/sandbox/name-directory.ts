import type { Question } from 'dns-packet';
import type { StackNames } from '../../proto/gen/swarm/dns.ts';
import { endpointIpv6 } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import type { EndpointConfig, NetworkConfig } from '../base/types.ts';
import type { NetworkRecords } from '../records/network-records.ts';
import type { Records } from '../records/records.ts';
import type { FallbackResolver } from '../resolver/fallback/fallback-resolver.ts';
import type { NameTable } from '../resolver/name-table.ts';
import {
  type EndpointGroup,
  type NetworkNames,
  networkTable,
  overlayPairing,
} from '../resolver/network-names.ts';
import { OverlayNames } from '../resolver/overlay-names.ts';
import type { NetworkTable } from '../resolver/selections.ts';
import { type Asker, type TableSource, visibleTables } from '../resolver/view.ts';
import type { Sandbox } from './sandbox.ts';

interface Components {
  readonly records: Pick<Records, 'of'>;
  /** Every sandbox of this node. */
  readonly sandboxes: () => Iterable<Sandbox>;
  /** The ingress network, where published ports have their names. */
  readonly ingressId: () => string | undefined;
  readonly fallbackResolver?:
    | Pick<FallbackResolver, 'containersChanged' | 'namesChanged'>
    | undefined;
}

/** The name tables of all networks. That of a bridge is built at the first query after a change. */
export class NameDirectory {
  readonly #components: Components;
  readonly #localTables = new Map<string, NetworkTable>();
  readonly #overlays = new WeakMap<NetworkRecords, OverlayNames>();
  /** Counts the changes of the ingress network, whose named ports are found through every overlay. */
  #ingressVersion = 0;
  #stackByService: ReadonlyMap<string, StackNames> = new Map();
  #soleReplicas: ReadonlySet<string> = new Set();

  constructor(components: Components) {
    this.#components = components;
  }

  /** Call after a container of this node was connected, disconnected or renamed. */
  invalidate(networkId: string, init?: { isPending: boolean }): void {
    this.#localTables.delete(networkId);
    this.#components.fallbackResolver?.containersChanged(init);
  }

  /** Call after the records of an overlay changed. */
  follow({ id, ingress, name }: NetworkConfig): void {
    if (ingress) this.#ingressVersion += 1;
    else this.ofOverlay({ id, name }).follow();
    this.#components.fallbackResolver?.namesChanged();
  }

  setStacks(stacks: readonly StackNames[]): void {
    if (stacks.length === 0 && this.#stackByService.size === 0) return;
    this.#stackByService = new Map(
      stacks.flatMap((stack) => stack.services.map(({ name }) => [name, stack] as const)),
    );
    for (const sandbox of this.#components.sandboxes()) this.assign(sandbox);
    this.#components.fallbackResolver?.containersChanged();
  }

  setSoleReplicas(taskIds: readonly string[]): void {
    this.#soleReplicas = new Set(taskIds);
    const changed = [...this.#components.sandboxes()].filter(
      ({ isSoleReplica, taskId }) => isSoleReplica !== this.#soleReplicas.has(taskId),
    );
    for (const sandbox of changed) this.assign(sandbox);
    if (changed.length > 0) this.#components.fallbackResolver?.containersChanged();
  }

  /** Gives a task's sandbox the facts that the managers sent about its service. */
  assign(sandbox: Sandbox): void {
    sandbox.isSoleReplica = this.#soleReplicas.has(sandbox.taskId);
    // The task of a removed service keeps its last names while it stops, as do all under an older leader.
    sandbox.stack = this.#stackByService.get(sandbox.serviceName ?? '') ?? sandbox.stack;
  }

  /** The tables that answer a container's query, in search order. */
  tablesFor(sandbox: Sandbox, question: Question): NameTable[] {
    return visibleTables(askerOf(sandbox), this.sourceFor(sandbox), question);
  }

  sourceFor(sandbox: Sandbox): TableSource {
    return (networkId) => {
      const network = sandbox.endpoints.get(networkId)?.config.network;
      return network && this.#table(network);
    };
  }

  /** The names of every network that a started container of this node can query. */
  async snapshot(): Promise<NetworkNames[]> {
    const sandboxes = [...this.#components.sandboxes()].filter(
      ({ isPending, resolver }) => resolver && !isPending,
    );
    const networks = new Map(
      sandboxes.flatMap(withNames).map(({ network }) => [network.id, network]),
    );
    // Looked up before the first await: an overlay may be removed meanwhile.
    const sources = [...networks.values()].map((network) => ({
      network,
      overlay: network.driver === 'overlay' ? this.ofOverlay(network) : undefined,
    }));
    const snapshot: NetworkNames[] = [];
    for (const { network, overlay } of sources) {
      const { id, name, driver, subnets } = network;
      const groups = overlay ? await overlay.snapshot() : [this.#localGroup(network)];
      snapshot.push({ id, name, driver, subnets, groups });
    }
    return snapshot;
  }

  ofOverlay({ id, name }: Pick<NetworkConfig, 'id' | 'name'>): OverlayNames {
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

  #table(network: NetworkConfig): NetworkTable {
    if (network.driver === 'overlay') return this.ofOverlay(network).table(overlayPairing(network));
    const table =
      this.#localTables.get(network.id) ??
      networkTable({ ...network, groups: [this.#localGroup(network)] });
    this.#localTables.set(network.id, table);
    return table;
  }

  #localGroup(network: NetworkConfig): EndpointGroup {
    const endpoints = [...this.#components.sandboxes()].flatMap((sandbox) => {
      const endpoint = sandbox.endpoints.get(network.id);
      if (!endpoint?.address) return [];
      const ipv6 = endpointIpv6(network, endpoint);
      // On a bridge, a task's aliases are the names of its service.
      const names = sandbox.dnsNames(
        sandbox.config.canary?.isRoutedOnly ? { aliases: [] } : endpoint.config,
      );
      return [{ ip: ipOf(endpoint.address), ipv6, names, taskOf: sandbox.serviceName }];
    });
    return { id: network.id, endpoints };
  }
}

export function askerOf(sandbox: Sandbox): Asker {
  const { config, isInternal, netns, stack } = sandbox;
  const networks = withNames(sandbox).map(({ network: { id, driver }, links, service }) => ({
    id,
    driver,
    links,
    ...(sandbox.isSoleReplica &&
      service && {
        soleReplica: {
          ip: ipOf(sandbox.endpoints.get(id)?.address ?? ''),
          service: service.name,
          aliases: service.aliases,
        },
      }),
  }));
  return { netns, dns: config.dns, isInternal, networks, stack, service: sandbox.serviceName };
}

/** The ingress network and the default bridge have no names. */
function withNames({ endpoints }: Sandbox): EndpointConfig[] {
  return [...endpoints.values()]
    .map(({ config }) => config)
    .filter(({ network }) => !network.ingress && network.name !== 'bridge');
}
