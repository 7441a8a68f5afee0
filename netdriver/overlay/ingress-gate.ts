import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../../common/log/logger.ts';
import type { PublishedPort, ServicePlans } from '../balancer/types.ts';
import { Contributions } from '../base/contributions.ts';
import { addressesOf, ipv6For } from '../base/dual-stack.ts';
import { hostSideIpv6Of, isHostSide } from '../base/host-side.ts';
import { ipOf, localAddressesOf } from '../base/ipv4.ts';
import { TABLE } from '../base/names.ts';
import { eachOf, paced } from '../base/steps.ts';
import { configureOps, defaultRouteOps } from '../bridge/bridges.ts';
import type { Gateway, GatewayEndpoint } from '../bridge/gateway.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { HostPort } from '../bridge/host-rules.ts';
import { BLOCKS_PER_STEP, PortBlocks } from '../bridge/port-blocks.ts';
import { readAllowLists } from '../bridge/port-filter.ts';
import type { PortOverride } from '../bridge/port-override.ts';
import { MAPS } from '../bridge/port-rules.ts';
import { returnRouteOps } from '../kernel/return-routes.ts';
import { HOST, type Kernel, type L4Protocol, type LinkOp, type Netns } from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { restore } from '../reconcile/restore.ts';
import { PortHolder } from './port-holder.ts';

/** Of the gateway endpoint, and of a previous run's ports. Each service owns its ports as `ingress ID`. */
const OWNER = 'ingress';
const DEVICE = 'eth1';

interface Components {
  readonly kernel: Kernel;
  readonly firewall: HostFirewall;
  readonly portOverride: PortOverride;
  readonly gateway: Gateway;
  readonly logger: Logger;
}

/**
 * The way from this node's own address into the ingress sandbox: an endpoint on the gateway bridge
 * and a rule per published port. Clients keep their address on the whole way.
 */
export class IngressGate {
  readonly #components: Components;
  readonly #holder: PortHolder;
  readonly #ports = new PortBlocks();
  /** The host-side addresses of services, to which the host needs routes. */
  readonly #routed = new Contributions<true>();
  /** The blocks with a port on an address or interface, which may come later. */
  readonly #boundBlocks = new Set<string>();
  /** What changed since the last successful write. */
  readonly #dirty = {
    owners: new Set<string>(),
    blocks: new Set<string>(),
    routed: new Set<string>(),
  };
  /** Undefined while the gate is closed. */
  #endpoint: GatewayEndpoint | undefined;

  constructor(components: Components) {
    this.#components = components;
    this.#holder = new PortHolder(components);
  }

  /** Published ports that something else on the host has bound, as `8080/tcp`. */
  get portsInUse(): readonly string[] {
    return this.#holder.portsInUse;
  }

  onPortsInUse(listener: () => void): void {
    this.#holder.onPortsInUse(listener);
  }

  /** What makes the gate of the device in the sandbox. */
  get ops(): LinkOp[] {
    if (!this.#endpoint) return [];
    return [
      { op: 'set-link', name: DEVICE, mtu: this.#endpoint.mtu },
      ...configureOps(this.#endpoint, { ...this.#endpoint, ifname: DEVICE }),
      ...routeOps(this.#endpoint),
    ];
  }

  /** `addresses` (CIDR) are the sandbox's on the ingress network. */
  async open(netns: Netns, addresses: readonly string[]): Promise<void> {
    const { gateway, kernel } = this.#components;
    // Open: where br_netfilter is on, a container's packet to a port of its own host is switched
    // straight from its port of the bridge to this one.
    const target = { netns, ifname: DEVICE, open: true };
    const endpoint = await gateway.attach(OWNER, 'ingress-sbox', target);
    await kernel.apply(netns, routeOps(endpoint));
    this.#endpoint = endpoint;
    await this.#reportAddresses(endpoint, addresses);
  }

  /** Takes over a gate that an earlier life opened; false when there is none. */
  async adopt(netns: Netns, addresses: readonly string[]): Promise<boolean> {
    const endpoint = await this.#components.gateway.adopt(OWNER, 'ingress-sbox', {
      netns,
      open: true,
    });
    this.#endpoint = endpoint;
    if (endpoint) {
      await this.#reportAddresses(endpoint, addresses);
      this.#setPorts(OWNER, await this.#publishedBefore());
      await this.#write();
    }
    return endpoint !== undefined;
  }

  /** Replaces the ports of some services. The first call also removes those of a previous run. */
  async publish(services: ServicePlans): Promise<void> {
    if (!this.#endpoint) return;
    this.#setPorts(OWNER, []);
    await paced(
      eachOf(services, ([id, plan]) =>
        this.#setPorts(`${OWNER} ${id}`, this.#hostPorts(plan?.ports ?? [])),
      ),
    );
    await this.#write();
  }

  /** Repairs the routes, and has the held ports follow the host's addresses. */
  async repair(): Promise<Repair[]> {
    await this.#release(this.#boundBlocks);
    await this.#hold(new Set([...this.#holder.incomplete, ...this.#boundBlocks]));
    const ops = [...this.#routed.keys()].map((ip) => this.#route('set-route', ip));
    return ops.length > 0 ? restore(this.#components.kernel, HOST, { ops, sysctls: {} }) : [];
  }

  async close(): Promise<void> {
    await paced(eachOf(this.#ports.owners(), (owner) => this.#setPorts(owner, [])));
    await this.#write();
    this.stop();
    this.#endpoint = undefined;
    await this.#components.firewall.setIngressAddresses([]);
    await this.#components.gateway.detach(OWNER);
  }

  /** Lets the sockets go, and leaves the rules as they are. */
  stop(): void {
    this.#holder.releaseAll();
  }

  #reportAddresses(endpoint: GatewayEndpoint, others: readonly string[]): Promise<void> {
    const all = [...addressesOf(endpoint, endpoint.address), ...others];
    return this.#components.firewall.setIngressAddresses(all.flatMap(localAddressesOf));
  }

  /** Of both families, where the bridge has them. */
  get #ownAddresses(): string[] {
    if (!this.#endpoint) return [];
    const ip = ipOf(this.#endpoint.address);
    return [ip, ipv6For(this.#endpoint, ip) ?? []].flat();
  }

  #hostPorts(ports: readonly PublishedPort[]): HostPort[] {
    const own = this.#ownAddresses;
    const bothOf = (hostSide: string) => [hostSide, hostSideIpv6Of(hostSide)].slice(0, own.length);
    return ports.flatMap(({ protocol, port, last = port, on, allow }) =>
      (on?.places ?? ['']).flatMap((hostIp) =>
        portsBetween(port, last).flatMap((number) =>
          (on ? bothOf(on.address) : own).map((targetIp) => {
            return {
              protocol,
              hostIp,
              hostPort: number,
              targetIp,
              targetPort: number,
              ...(allow && { allow }),
            };
          }),
        ),
      ),
    );
  }

  #setPorts(owner: string, ports: readonly HostPort[]): void {
    if (isDeepStrictEqual(ports, this.#ports.of(owner))) return;
    const { owners, blocks, routed } = this.#dirty;
    const targets = [...new Set(ports.map(({ targetIp }) => targetIp))].filter(isHostSide);
    owners.add(owner);
    for (const block of this.#ports.set(owner, ports)) blocks.add(block);
    for (const ip of this.#routed.set(owner, new Map(targets.map((one) => [one, true]))))
      routed.add(ip);
  }

  /** A port is held only while its rules exist: a client that reached the socket would wait forever. */
  async #write(): Promise<void> {
    const { firewall, kernel } = this.#components;
    const { owners, blocks, routed } = this.#dirty;
    if (owners.size === 0) return;
    const routes = (op: 'set-route' | 'del-route') =>
      [...routed]
        .filter((ip) => this.#routed.has(ip) === (op === 'set-route'))
        .map((ip) => this.#route(op, ip));
    await this.#release(blocks);
    await kernel.apply(HOST, routes('set-route'));
    await firewall.setPortsByOwner(
      new Map([...owners].map((owner) => [owner, this.#ports.of(owner)])),
    );
    await kernel.tryApply(HOST, routes('del-route'));
    await this.#hold(blocks);
    for (const set of [owners, blocks, routed]) set.clear();
  }

  #release(blocks: Iterable<string>): Promise<void> {
    return this.#eachBlock(blocks, (block, ports) => this.#holder.releaseExcept(block, ports));
  }

  async #hold(blocks: Iterable<string>): Promise<void> {
    await this.#eachBlock(blocks, (block, ports) => {
      this.#holder.hold(block, ports);
      if (this.#ports.at(block).some(({ hostIp }) => hostIp)) this.#boundBlocks.add(block);
      else this.#boundBlocks.delete(block);
    });
    this.#holder.report();
  }

  #eachBlock(
    blocks: Iterable<string>,
    use: (block: string, ports: readonly HostPort[]) => void,
  ): Promise<void> {
    const resolve = this.#components.firewall.resolver();
    return paced(
      eachOf(blocks, (block) => use(block, resolve(this.#ports.at(block))), BLOCKS_PER_STEP),
    );
  }

  /** The host's route to a service's address in the sandbox. */
  #route(op: 'set-route' | 'del-route', ip: string): LinkOp {
    const [ipv4 = '', ipv6 = ''] = this.#ownAddresses;
    return ip.includes(':')
      ? { op, to: `${ip}/128`, via: ipv6 }
      : { op, to: `${ip}/32`, via: ipv4 };
  }

  /** The kernel remembers what was published while nobody has told this life yet. */
  async #publishedBefore(): Promise<HostPort[]> {
    const own = this.#ownAddresses;
    const ports = await this.#portsIn(`ip ${TABLE}`);
    const ipv6Ports = own.length > 1 ? await this.#portsIn(`ip6 ${TABLE}`) : [];
    const allowListOf = await readAllowLists(this.#components.kernel);
    return [...ports, ...ipv6Ports].flatMap((port) => {
      if (port.targetIp !== own[0] && !isHostSide(port.targetIp)) return [];
      const targets = port.targetIp === own[0] ? own : [port.targetIp];
      const lists = targets.map((targetIp) => allowListOf({ ...port, targetIp }));
      const restriction = lists.some(Boolean) && { allow: lists.flatMap((list) => list ?? []) };
      return targets.map((targetIp) => ({ ...port, targetIp, ...restriction }));
    });
  }

  async #portsIn(table: string): Promise<HostPort[]> {
    const { kernel } = this.#components;
    const present = (await kernel.nftTable(HOST, table))?.maps ?? new Map();
    const ports: HostPort[] = [];
    for (const { name, isAt } of MAPS.filter((map) => present.get(map.name))) {
      for (const { key, value } of await kernel.nftElements(HOST, table, name)) {
        const [hostIp = '', protocol, numbers = ''] = isAt ? key : ['', ...key];
        const [targetIp = '', targetPort] = value;
        const [first = 0, last = first] = numbers.split('-').map(Number);
        for (const hostPort of portsBetween(first, last)) {
          const port = { protocol: protocol as L4Protocol, hostIp, hostPort, targetIp };
          ports.push({ ...port, targetPort: Number(targetPort ?? hostPort) });
        }
      }
    }
    return ports;
  }
}

function routeOps(endpoint: GatewayEndpoint): LinkOp[] {
  const routes = defaultRouteOps(endpoint, DEVICE);
  return [...routes, ...returnRouteOps(routes)];
}

function portsBetween(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}
