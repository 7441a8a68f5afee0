import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { withPort } from '../../common/net/ip-port.ts';
import type { PublishedPort } from '../balancer/types.ts';
import { ipv6For } from '../base/dual-stack.ts';
import { hostSideIpv6Of, isHostSide } from '../base/host-side.ts';
import { ipOf } from '../base/ipv4.ts';
import { TABLE } from '../base/names.ts';
import { configureOps, defaultRouteOps } from '../bridge/bridges.ts';
import type { Gateway, GatewayEndpoint } from '../bridge/gateway.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { HostPort } from '../bridge/host-rules.ts';
import { MAPS, portRanges } from '../bridge/port-rules.ts';
import {
  HOST,
  isKernelError,
  type Kernel,
  type L4Protocol,
  type LinkOp,
  type Netns,
  type PortReservation,
} from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { restore } from '../reconcile/restore.ts';

const OWNER = 'ingress';
const DEVICE = 'eth1';
/** Ports of a range that are held by sockets. */
const HELD_RANGE_MAX = 16;
/** Bounds the node description, which is replicated. */
const REPORTED_PORTS_MAX = 32;

interface Components {
  readonly kernel: Kernel;
  readonly firewall: HostFirewall;
  readonly gateway: Gateway;
  readonly logger: Logger;
}

/**
 * The way from this node's own address into the ingress sandbox: an endpoint on the gateway bridge
 * and a rule per published port. Clients keep their address on the whole way.
 */
export class IngressGate {
  readonly #components: Components;
  readonly #reservations = new Map<string, PortReservation>();
  /** Ports that could not be reserved, by key: `8080/tcp` if in use, '' after another error. */
  readonly #taken = new Map<string, string>();
  #portsInUse: readonly string[] = [];
  #listener: () => void = () => {};
  /** Undefined while the gate is closed. */
  #endpoint: GatewayEndpoint | undefined;
  #ports: readonly HostPort[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  /** Published ports that something else on the host has bound, as `8080/tcp`. */
  get portsInUse(): readonly string[] {
    return this.#portsInUse;
  }

  onPortsInUse(listener: () => void): void {
    this.#listener = listener;
  }

  /** What makes the gate of the device in the sandbox. */
  get ops(): LinkOp[] {
    if (!this.#endpoint) return [];
    return [
      { op: 'set-link', name: DEVICE, mtu: this.#endpoint.mtu },
      ...configureOps(this.#endpoint, { ...this.#endpoint, ifname: DEVICE }),
      ...defaultRouteOps(this.#endpoint, DEVICE),
    ];
  }

  async open(netns: Netns): Promise<void> {
    const { gateway, kernel } = this.#components;
    // Open: where br_netfilter is on, a container's packet to a port of its own host is switched
    // straight from its port of the bridge to this one.
    const target = { netns, ifname: DEVICE, open: true };
    const endpoint = await gateway.attach(OWNER, 'ingress-sbox', target);
    await kernel.apply(netns, defaultRouteOps(endpoint, DEVICE));
    this.#endpoint = endpoint;
  }

  /** Takes over a gate that an earlier life opened; false when there is none. */
  async adopt(netns: Netns): Promise<boolean> {
    const endpoint = await this.#components.gateway.adopt(OWNER, 'ingress-sbox', {
      netns,
      open: true,
    });
    this.#endpoint = endpoint;
    if (endpoint) await this.#lead(await this.#publishedBefore());
    return endpoint !== undefined;
  }

  async publish(ports: readonly PublishedPort[]): Promise<void> {
    if (!this.#endpoint) return;
    const own = this.#ownAddresses;
    const bothOf = (hostSide: string) => [hostSide, hostSideIpv6Of(hostSide)].slice(0, own.length);
    await this.#lead(
      ports.flatMap(({ protocol, port, last = port, on }) =>
        (on?.places ?? ['']).flatMap((hostIp) =>
          portsBetween(port, last).flatMap((number) =>
            (on ? bothOf(on.address) : own).map((targetIp) => {
              return { protocol, hostIp, hostPort: number, targetIp, targetPort: number };
            }),
          ),
        ),
      ),
    );
  }

  /** Puts back what others changed of the routes, and holds ports on addresses that came. */
  async repair(): Promise<Repair[]> {
    this.#reserve(heldOf(this.#components.firewall.resolved(this.#ports)));
    const ops = this.#routes('set-route');
    return ops.length > 0 ? restore(this.#components.kernel, HOST, { ops, sysctls: {} }) : [];
  }

  async close(): Promise<void> {
    await this.#lead([]);
    this.stop();
    this.#endpoint = undefined;
    await this.#components.gateway.detach(OWNER);
  }

  /** Lets the sockets go, and leaves the rules as they are. */
  stop(): void {
    for (const reservation of this.#reservations.values()) reservation.release();
    this.#reservations.clear();
  }

  /** Of both families, where the bridge has them. */
  get #ownAddresses(): string[] {
    if (!this.#endpoint) return [];
    const ip = ipOf(this.#endpoint.address);
    return [ip, ipv6For(this.#endpoint, ip) ?? []].flat();
  }

  /** A port is held only while its rules are: who came to the socket would wait for ever. */
  async #lead(ports: readonly HostPort[]): Promise<void> {
    const { firewall, kernel } = this.#components;
    const outdated = this.#routes('del-route');
    this.#ports = ports;
    const wanted = this.#routes('set-route');
    const held = heldOf(firewall.resolved(ports));
    this.#releaseExcept(new Set(held.map(keyOf)));
    await kernel.apply(HOST, wanted);
    await firewall.setPorts(OWNER, ports);
    const kept = new Set(wanted.map(({ to }) => to));
    await kernel.tryApply(
      HOST,
      outdated.filter(({ to }) => !kept.has(to)),
    );
    this.#reserve(held);
  }

  /** The host's way to the addresses of services in the sandbox. */
  #routes<Op extends 'set-route' | 'del-route'>(op: Op) {
    const [ipv4 = '', ipv6 = ''] = this.#ownAddresses;
    const targets = new Set(this.#ports.map(({ targetIp }) => targetIp));
    return [...targets]
      .filter(isHostSide)
      .map((ip) =>
        ip.includes(':') ? { op, to: `${ip}/128`, via: ipv6 } : { op, to: `${ip}/32`, via: ipv4 },
      );
  }

  /** The kernel remembers what was published while nobody has told this life yet. */
  async #publishedBefore(): Promise<HostPort[]> {
    const own = this.#ownAddresses;
    const ports = await this.#portsIn(`ip ${TABLE}`);
    const ipv6Ports = own.length > 1 ? await this.#portsIn(`ip6 ${TABLE}`) : [];
    return [...ports, ...ipv6Ports].flatMap((port) => {
      if (port.targetIp === own[0]) return own.map((targetIp) => ({ ...port, targetIp }));
      return isHostSide(port.targetIp) ? [port] : [];
    });
  }

  async #portsIn(table: string): Promise<HostPort[]> {
    const { kernel } = this.#components;
    const present = kernel.nftTable(HOST, table)?.maps ?? new Map();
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

  #releaseExcept(wanted: ReadonlySet<string>): void {
    for (const [key, reservation] of this.#reservations) {
      if (wanted.has(key)) continue;
      reservation.release();
      this.#reservations.delete(key);
    }
  }

  /** Only keeps others away; the rules work without, so a port that is taken is a warning. */
  #reserve(ports: readonly HostPort[]): void {
    const wanted = new Set(ports.map(keyOf));
    for (const key of this.#taken.keys()) if (!wanted.has(key)) this.#taken.delete(key);
    for (const port of ports) {
      const { protocol, hostIp, hostPort } = port;
      const key = keyOf(port);
      if (this.#reservations.has(key)) continue;
      try {
        const held = this.#components.kernel.reservePort(HOST, protocol, hostIp, hostPort);
        this.#reservations.set(key, held);
        this.#taken.delete(key);
      } catch (error) {
        // Not an address of this node, or not now.
        if (this.#taken.has(key) || isKernelError(error, 'EADDRNOTAVAIL')) continue;
        this.#taken.set(key, isKernelError(error, 'EADDRINUSE') ? `${hostPort}/${protocol}` : '');
        this.#components.logger.warn(
          { port: key, error: errorMessage(error) },
          'a host process listens on a port that the swarm publishes, and will not receive its traffic',
        );
      }
    }
    const inUse = [...new Set(this.#taken.values())].filter(Boolean).slice(0, REPORTED_PORTS_MAX);
    if (inUse.join() === this.#portsInUse.join()) return;
    this.#portsInUse = inUse;
    this.#listener();
  }
}

/** A socket for each of thousands of ports would cost more than it is good for. */
function heldOf(ports: readonly HostPort[]): HostPort[] {
  return portRanges(ports)
    .filter(({ length }) => length <= HELD_RANGE_MAX)
    .flat();
}

function portsBetween(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** As messages name it: `80/tcp`, `10.0.0.5:80/tcp`. */
function keyOf({ protocol, hostIp, hostPort }: HostPort): string {
  return `${hostIp ? withPort(hostIp, hostPort) : hostPort}/${protocol}`;
}
