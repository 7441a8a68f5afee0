import { promises as dns } from 'node:dns';
import packet, { type Question } from 'dns-packet';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { type Random, randomInt } from '../../common/base/random.ts';
import { ipOf } from '../base/ipv4.ts';
import { isContainerBridge, isOurNetns } from '../base/names.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';
import { WATCH_TABLES, WATCHED_PORTS } from '../kernel/nftables/packet-watch.ts';
import { HOST, type Netns } from '../kernel/types.ts';
import { describeDrift } from '../reconcile/describe-drift.ts';
import type { RepairLog } from '../reconcile/repair-log.ts';
import { resolveQuery } from '../resolver/answer.ts';
import type { Forwarder } from '../resolver/forwarder.ts';
import type { HostResolvConf } from '../resolver/host-resolv-conf.ts';
import { isLoopback, RESOLVER_ADDRESS } from '../resolver/resolv-conf.ts';
import type { NameDirectory } from '../sandbox/name-directory.ts';
import { ownAddresses, type Sandbox, type SandboxEndpoint } from '../sandbox/sandbox.ts';
import type { Wiring } from '../sandbox/wiring.ts';
import { attemptConnection, Marks } from './attempts.ts';
import { type DestinationComponents, destinationOf, entryOf } from './destinations.ts';
import { suspects } from './drop-suspects.ts';
import { type Exhaustion, exhaustionsIn } from './exhaustion.ts';
import { misroutesIn } from './misroutes.ts';
import { foreignNameserver, hostsFileAddress, resolverFilesIn } from './resolver-files.ts';
import { routeOverlaps } from './route-overlaps.ts';
import type {
  Attempt,
  Destination,
  Egress,
  InterfaceState,
  Misroute,
  NameResolution,
  Outcome,
  RepairedDrift,
  TracedProtocol,
  TraceEvent,
  TracerApi,
} from './types.ts';

interface Components extends DestinationComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly names: NameDirectory;
  readonly networks: Pick<LocalNetworks, 'routesElsewhere'>;
  readonly wiring: Wiring;
  readonly forwarder: Forwarder;
  readonly hostResolvConf: HostResolvConf;
  readonly repairs: RepairLog;
}

/** Follows packets through this node. */
export class Tracer implements TracerApi {
  readonly #components: Components;
  readonly #marks: Marks;
  readonly #beginning = new Set<Promise<unknown>>();

  constructor(components: Components) {
    this.#components = components;
    const { first, last } = WATCHED_PORTS;
    this.#marks = new Marks(randomInt(components.random, first, last));
  }

  station(containerId: string): InterfaceState | undefined {
    const { kernel, wiring } = this.#components;
    if (!containerId) {
      const listeners = kernel.listeners(HOST);
      const nothing = { endpoints: [], ports: [], damage: [], isLeftAlone: false };
      const { addresses, ipv6 } = kernel.state(HOST);
      const outside = [...addresses, ...ipv6.addresses]
        .filter(({ dev }) => dev !== 'lo' && !isContainerBridge(dev))
        .map(({ address }) => ipOf(address))
        .filter(isFromOutside);
      return { netns: HOST, listeners, addresses: outside, ...nothing };
    }
    const sandbox = this.#sandbox(containerId);
    if (!sandbox) return undefined;
    const { netns, ports } = sandbox;
    const endpoints = [...sandbox.endpoints.values()];
    const gone = endpoints.filter(({ ifname }) => ifname && !kernel.hasLink(netns, ifname));
    return {
      netns,
      endpoints: endpoints.map(tracedEndpoint),
      listeners: kernel.listeners(netns).filter(({ address }) => address !== RESOLVER_ADDRESS),
      primaryAddress: sandbox.hostnameAddresses[0],
      ports,
      damage: [
        ...gone.map(({ config, ifname }) => `no device ${ifname} for ${config.network.name}`),
        ...wiring.differences(sandbox).map(describeDrift),
      ],
      isLeftAlone: sandbox.config.configuresNetwork ?? false,
      isInternal: sandbox.isInternal,
      overlaps: routeOverlaps(sandbox, this.#components.networks.routesElsewhere()),
    };
  }

  async lookUp(
    containerId: string,
    { family, isForeign, name }: Parameters<TracerApi['lookUp']>[1],
  ): Promise<NameResolution> {
    const sandbox = this.#sandbox(containerId);
    if (!sandbox || sandbox.netns === HOST) {
      if (!isForeign) return { addresses: [], isSilent: false };
      const found = await dns.lookup(name, { family, all: true }).catch(() => []);
      return { addresses: found.map(({ address }) => address), isSilent: false };
    }
    const made = sandbox.info(this.#components.hostResolvConf.read(), '');
    const files = resolverFilesIn(sandbox.config.filesDir, made);
    const fixed = hostsFileAddress(files.hosts, { name, family });
    if (fixed) return { addresses: [fixed], isSilent: false, isFixed: true };
    const stranger = sandbox.wantsResolver ? foreignNameserver(files.resolvConf) : undefined;
    if (stranger) return { addresses: [], isSilent: false, stranger };
    const question = { name, type: family === 6 ? 'AAAA' : 'A', class: 'IN' } as const;
    const { kind } = resolveQuery(question, {
      tables: this.#components.names.tablesFor(sandbox, question),
      random: this.#components.random,
      keepSingleLabels: false,
    });
    if (kind === 'forward' && !isForeign) return { addresses: [], isSilent: false };
    return this.#ask(sandbox, question);
  }

  destination(containerId: string, address: string, port: number): Destination {
    return destinationOf(this.#components, this.#sandbox(containerId), { address, port });
  }

  entry(protocol: TracedProtocol, at: Parameters<TracerApi['entry']>[1]): Destination {
    return entryOf(this.#components, protocol, at);
  }

  attempt(netns: Netns, attempts: readonly Attempt[]): Promise<readonly Outcome[]> {
    return Promise.all(
      attempts.map((one) =>
        attemptConnection(this.#components, netns, {
          ...one,
          mark: this.#marks.take(),
          pingMark: this.#marks.take(),
        }),
      ),
    );
  }

  async watch(namespaces: readonly Netns[], ms: number): Promise<readonly TraceEvent[]> {
    const { clock, kernel, overlays } = this.#components;
    const init = { vxlanPort: overlays.dataPathPort };
    const present = this.#present(namespaces);
    const begin = async (netns: Netns) => ({
      before: await kernel.dropCounts(netns),
      watch: await kernel.watchPackets(netns, init),
    });
    // A container may end meanwhile; what the others tell counts all the same.
    const watches = present.map(async (netns) => {
      const beginning = begin(netns);
      this.#beginning.add(beginning);
      const { before, watch } = await beginning.finally(() => this.#beginning.delete(beginning));
      await sleep(clock, ms);
      const seen = await watch.end();
      return [...seen, ...suspects(netns, before, await kernel.dropCounts(netns))];
    });
    const seen = await Promise.allSettled(watches);
    return seen.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
  }

  async watching(): Promise<void> {
    await Promise.allSettled(this.#beginning);
  }

  shortages(namespaces: readonly Netns[]): readonly Exhaustion[] {
    return exhaustionsIn(this.#components.kernel, this.#present(namespaces));
  }

  detours(paths: readonly Egress[]): readonly Misroute[] {
    const { kernel } = this.#components;
    const present = this.#present(paths.map(({ netns }) => netns));
    return misroutesIn(
      kernel,
      paths.filter(({ netns }) => present.includes(netns)),
    );
  }

  pastDamage(): readonly RepairedDrift[] {
    return this.#components.repairs.recent();
  }

  /** A daemon that died while it watched has left its rules. */
  async removeLeftovers(): Promise<void> {
    const { kernel } = this.#components;
    for (const netns of [HOST, ...kernel.netnsNames().filter(isOurNetns)]) {
      const left = kernel.nftTables(netns).filter((name) => WATCH_TABLES.includes(name));
      for (const name of left) await kernel.removeNftTable(netns, name);
    }
  }

  #present(namespaces: readonly Netns[]): Netns[] {
    const names = this.#components.kernel.netnsNames();
    return namespaces.filter((one) => one === HOST || names.includes(one));
  }

  #sandbox(containerId: string): Sandbox | undefined {
    return [...this.#components.sandboxes()].find(({ id }) => id === containerId);
  }

  /** As the container's programs ask. */
  async #ask(sandbox: Sandbox, question: Question): Promise<NameResolution> {
    const { forwarder, hostResolvConf } = this.#components;
    const { nameservers } = sandbox.config.dns;
    const others = nameservers.length > 0 ? nameservers : hostResolvConf.read().nameservers;
    const servers = sandbox.wantsResolver
      ? [RESOLVER_ADDRESS]
      : others.filter((server) => !isLoopback(server));
    const query = packet.encode({
      type: 'query',
      id: 1,
      flags: packet.RECURSION_DESIRED,
      questions: [question],
    });
    const { netns } = sandbox;
    const upstreams = servers.map((address) => ({ address, netns }));
    const answer = await forwarder.forward(
      { asker: sandbox.id, query, transport: 'udp' },
      upstreams,
    );
    if (answer.kind !== 'answer') return { addresses: [], isSilent: true };
    const records = packet.decode(answer.data).answers ?? [];
    const addresses = records.flatMap((one) =>
      one.type === 'A' || one.type === 'AAAA' ? [one.data] : [],
    );
    return { addresses, isSilent: false };
  }
}

function tracedEndpoint(endpoint: SandboxEndpoint): InterfaceState['endpoints'][number] {
  const { driver, id: networkId, name: network, ingress } = endpoint.config.network;
  const addresses = ownAddresses(endpoint).map(ipOf);
  const ipv6 = addresses.find((address) => address.includes(':'));
  return {
    networkId,
    network,
    driver,
    address: addresses[0] ?? '',
    ...(ipv6 ? { ipv6 } : {}),
    ...(ingress && { isIngress: true }),
  };
}

/** Others can reach neither the host's loopback nor what counts on one link alone. */
function isFromOutside(ipv6: string): boolean {
  return ipv6 !== '::1' && !ipv6.startsWith('fe80:');
}
