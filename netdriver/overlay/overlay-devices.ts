import type { Clock } from '../../common/async/clock.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { carriesIpv6, overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { IPV6_MTU_MIN, MTU_OPTION } from '../../common/docker/networks/network-options.ts';
import { hasIpv6 } from '../base/dual-stack.ts';
import { isOurNetns, overlayNetns } from '../base/names.ts';
import type { NetworkConfig } from '../base/types.ts';
import { createIpv6Device } from '../kernel/ipv6-device.ts';
import { HOST, isKernelError, type Kernel, type Link, type Netns } from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { isDetached, repairsOf, restore } from '../reconcile/restore.ts';
import type { DroppedFrames } from './dropped-frames.ts';
import { PeerTable } from './peer-table.ts';
import {
  attachOps,
  bridgeOps,
  configureOps,
  deviceNames,
  joinBridgeOps,
  type LocalEndpoint,
  portOps,
  type VxlanOp,
  vxlanOps,
} from './plan.ts';
import { PortSecurity } from './port-security.ts';
import { PREFIXES, tunnelsOf } from './tunnels.ts';

/** Settings of every overlay namespace; neighbour limits exist only where the kernel has them. */
const SYSCTLS = {
  'net.ipv4.ip_forward': '1',
  'net.bridge.bridge-nf-call-iptables': '0',
  'net.bridge.bridge-nf-call-ip6tables': '0',
  'net.bridge.bridge-nf-call-arptables': '0',
} as const;

const NEIGHBOUR_LIMITS = {
  'net.ipv4.neigh.default.gc_thresh1': 8192,
  'net.ipv4.neigh.default.gc_thresh2': 49152,
  'net.ipv4.neigh.default.gc_thresh3': 65536,
} as const;

/** Without it a device of VXLAN does not answer for its peers. */
function sysctlsOf(network: NetworkConfig): Record<string, string> {
  const isOff = hasIpv6(network) ? '0' : '1';
  return {
    ...SYSCTLS,
    'net.ipv6.conf.all.disable_ipv6': isOff,
    // Between subnets.
    'net.ipv6.conf.all.forwarding': '1',
    'net.ipv6.conf.default.disable_ipv6': isOff,
    'net.ipv6.conf.default.accept_dad': '0',
  };
}

interface Components {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly droppedFrames: DroppedFrames;
}

/** The kernel's side of one overlay network on this node: a namespace of bridges and VXLANs. */
export class OverlayDevices {
  readonly #components: Components;
  readonly #kernel: Kernel;
  #network: NetworkConfig;
  readonly netns: Netns;
  readonly peers: PeerTable;
  #security: PortSecurity;

  constructor(components: Components, init: { network: NetworkConfig }) {
    this.#components = components;
    this.#kernel = components.kernel;
    this.#network = init.network;
    this.netns = overlayNetns(init.network.id);
    this.peers = new PeerTable(components, { network: init.network, netns: this.netns });
    this.#security = this.#newSecurity({ fresh: false });
  }

  /** Makes everything anew; what an earlier life left under the same names goes first. */
  async create(port: number): Promise<void> {
    refuseNarrow(this.#network);
    await this.remove();
    await this.#kernel.createNetns(this.netns);
    this.#security = this.#newSecurity({ fresh: true });
    try {
      this.#kernel.setSysctls(this.netns, sysctlsOf(this.#network));
      raiseNeighbourLimits(this.#kernel);
      await this.#kernel.apply(this.netns, bridgeOps(this.#network));
      await this.#createMissingVxlans(port, []);
      await this.#kernel.apply(this.netns, joinBridgeOps(this.#network));
    } catch (error) {
      await this.remove();
      throw error;
    }
  }

  /**
   * Takes over the devices of an earlier life with the peers they know. What is missing of them is
   * made by `repair`.
   */
  adopt(): void {
    if (!this.#isThere) return;
    // An earlier version may have left IPv6 off, and then no neighbours could be set.
    this.#kernel.setSysctls(this.netns, sysctlsOf(this.#network));
    this.peers.adopt();
  }

  /** Takes added subnets of the ingress network, which need no devices. `repairRules` admits their senders. */
  setNetwork(network: NetworkConfig): void {
    this.#network = network;
    this.peers.setNetwork(network);
    this.#security.setNetwork(network);
  }

  /**
   * Takes another stage of encryption. A device has its rules and peers before the bridge sends to it, which
   * `repair` then brings about.
   */
  async prepareStage(network: NetworkConfig): Promise<void> {
    this.setNetwork(network);
    this.peers.suspect();
    if (!this.#isThere) return;
    await this.#security.repair();
    if (this.#kernel.hasLink(this.netns, deviceNames(0, network).vxlan)) await this.peers.repair();
  }

  /** `repair` makes them again. */
  async removeVxlans(): Promise<void> {
    if (this.#isThere) await this.#kernel.deleteLinks(this.netns, this.#allVxlans);
  }

  /** Reconciles the devices after external changes; `port` is the data path port. */
  async repair(port: number, endpoints: readonly LocalEndpoint[]): Promise<Repair[]> {
    const { netns } = this;
    if (!this.#isThere) {
      this.peers.suspect();
      await this.create(port);
      await this.peers.repair();
      return [
        { kind: 'namespace', netns, what: `missing namespace of overlay ${this.#network.name}` },
        // Its ports went with it.
        ...(await this.repair(port, endpoints)),
      ];
    }
    const links = this.#kernel.links(netns);
    const ports = links.filter(
      ({ kind, name }) => kind === 'veth' && !this.#security.isReleased(name),
    );
    const missing = await this.#createMissingVxlans(port, links);
    if (missing.length > 0) this.peers.suspect();
    const repairs = await restore(this.#kernel, netns, {
      ops: [
        ...bridgeOps(this.#network),
        ...joinBridgeOps(this.#network),
        ...portOps(this.#network, ports),
      ],
      sysctls: sysctlsOf(this.#network),
    });
    // A device that was down or changed has lost its entries.
    if (repairs.length > 0) this.peers.suspect();
    const peers = await this.peers.repair();
    await this.#removeFormerVxlans(links);
    // Their names do not tell whose they are.
    const isOneGone = ports.length < endpoints.length;
    const cutOff = isOneGone ? endpoints.filter((e) => isDetached(this.#kernel, e)) : [];
    for (const endpoint of cutOff) await this.attach(endpoint);
    return [
      ...repairsOf(netns, missing),
      ...repairs,
      ...repairsOf(netns, peers),
      ...cutOff.flatMap((e) => repairsOf(e.netns, attachOps(this.#network, e))),
    ];
  }

  /**
   * VXLAN devices are deleted by name: the kernel clears a namespace some time after its name is
   * gone, and would keep the VNI until then.
   */
  async remove(): Promise<void> {
    await this.stop();
    await this.#kernel.deleteLinks(this.netns, this.#allVxlans);
    this.#kernel.removeNetns(this.netns);
  }

  /** All stays as it is, for the next life of the daemon. */
  stop(): Promise<void> {
    return this.#security.stop();
  }

  async attach(endpoint: LocalEndpoint): Promise<void> {
    const create = () => this.#kernel.apply(this.netns, attachOps(this.#network, endpoint));
    await (hasIpv6(this.#network) ? createIpv6Device(this.#kernel, endpoint, create) : create());
    this.#security.add(endpoint);
    await this.#kernel.apply(endpoint.netns, configureOps(this.#network, endpoint));
  }

  /** Takes over an endpoint that is attached already. `repairRules` writes what it may send. */
  adoptEndpoint(endpoint: LocalEndpoint): void {
    this.#security.adopt(endpoint);
  }

  /** Its address may be another node's from now on. */
  async release(endpointId: string): Promise<void> {
    if (this.#isThere) await this.#security.release(endpointId);
  }

  /** Resolves with what others had changed. */
  repairRules(): Promise<string | undefined> {
    return this.#security.repair();
  }

  #newSecurity(init: { fresh: boolean }): PortSecurity {
    const { netns } = this;
    return new PortSecurity(this.#components, { network: this.#network, netns, ...init });
  }

  get #isThere(): boolean {
    return this.#kernel.hasNetns(this.netns);
  }

  get #allVxlans(): string[] {
    return this.#network.subnets.flatMap((_, index) => PREFIXES.map((one) => `${one}${index}`));
  }

  async #createMissingVxlans(port: number, links: readonly Link[]): Promise<VxlanOp[]> {
    const created: VxlanOp[] = [];
    for (const tunnel of tunnelsOf(this.#network, port)) {
      const missing = vxlanOps(this.#network, this.netns, tunnel).filter(
        ({ name }) => !links.some((link) => link.name === name),
      );
      await this.#createVxlans(tunnel.outside, missing);
      created.push(...missing);
    }
    return created;
  }

  /** Those of an earlier stage of encryption. */
  #removeFormerVxlans(links: readonly Link[]): Promise<void> {
    const wanted = joinBridgeOps(this.#network).flatMap((op) => ('name' in op ? [op.name] : []));
    const former = this.#allVxlans.filter(
      (name) => !wanted.includes(name) && links.some((link) => link.name === name),
    );
    return this.#kernel.deleteLinks(this.netns, former);
  }

  /** A VNI exists once per host; a device of a namespace that was left behind may hold it. */
  async #createVxlans(outside: Netns, ops: readonly VxlanOp[]): Promise<void> {
    try {
      await this.#kernel.apply(outside, ops);
    } catch (error) {
      if (!isKernelError(error, 'EEXIST')) throw error;
      await this.#removeStaleVxlans();
      await this.#kernel.deleteLinks(
        this.netns,
        ops.map(({ name }) => name),
      );
      await this.#kernel.apply(outside, ops).catch((error) => {
        if (!isKernelError(error, 'EEXIST')) throw error;
        throw new SwarmError(
          'SWM_CONFLICT',
          `cannot create the overlay ${this.#network.name}: ${error.message}`,
          { cause: error, hint: 'Is there another swarm, such as Docker’s, on this host?' },
        );
      });
    }
  }

  async #removeStaleVxlans(): Promise<void> {
    const wanted = new Set(this.#network.subnets.map((subnet) => subnet.vni));
    const others = this.#kernel
      .netnsNames()
      .filter((name) => isOurNetns(name) && name !== this.netns);
    for (const netns of [HOST, ...others]) {
      const stale = this.#linksOf(netns).filter((link) => link.vni && wanted.has(link.vni));
      await this.#kernel.deleteLinks(
        netns,
        stale.map((link) => link.name),
      );
    }
  }

  #linksOf(netns: Netns) {
    try {
      return this.#kernel.links(netns);
    } catch {
      return []; // A name without a namespace behind it.
    }
  }
}

function refuseNarrow(network: NetworkConfig): void {
  if (!hasIpv6(network) || carriesIpv6(network)) return;
  const size = overlayMtu(network);
  const message = `network ${network.name} has an MTU of ${size}, but IPv6 requires at least ${IPV6_MTU_MIN}`;
  throw new SwarmError('SWM_INVALID_ARGUMENT', message, {
    hint: `Recreate it with a larger ${MTU_OPTION}, or without --ipv6.`,
  });
}

/** Raised only: the administrator may have chosen more. */
function raiseNeighbourLimits(kernel: Kernel): void {
  for (const [key, wanted] of Object.entries(NEIGHBOUR_LIMITS)) {
    const present = kernel.sysctl(HOST, key);
    if (present !== undefined && Number(present) < wanted) {
      kernel.setSysctls(HOST, { [key]: String(wanted) });
    }
  }
}
