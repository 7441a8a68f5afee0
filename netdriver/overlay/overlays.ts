import { type Clock, sleep } from '../../common/async/clock.ts';
import { KeyedLock } from '../../common/async/keyed-lock.ts';
import { Listeners } from '../../common/async/listeners.ts';
import { allOf, undoing } from '../../common/async/undo.ts';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import { outerPort } from '../../common/cluster/data-path-ports.ts';
import { carriesIpv6 } from '../../common/cluster/overlay-mtu.ts';
import { type Encryption, encryptionOf } from '../../common/docker/networks/network-options.ts';
import type { Logger } from '../../common/log/logger.ts';
import { EncryptionStage } from '../../proto/gen/swarm/data_path.ts';
import type { BalancerEngineFactory } from '../balancer/engine.ts';
import type { PortRelay } from '../balancer/types.ts';
import { Coalescer } from '../base/coalescer.ts';
import { hasIpv6, meshNetwork } from '../base/dual-stack.ts';
import { ipOf, isIp } from '../base/ipv4.ts';
import { overlayNetns, WIREGUARD_NETNS } from '../base/names.ts';
import type { NetworkConfig, SwarmIdentity } from '../base/types.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { GossipApi } from '../gossip/types.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import { FULL_SCOPE, type Scope } from '../reconcile/namespace-watch.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import type { Records } from '../records/records.ts';
import type { Assigned } from './attachments-file.ts';
import { balancerInterfaces, type OverlayAttachment } from './balancer-endpoint.ts';
import { Balancers } from './balancers.ts';
import { DroppedFrames } from './dropped-frames.ts';
import type { Esp } from './esp.ts';
import type { IngressGate } from './ingress-gate.ts';
import { Overlay } from './overlay.ts';
import { OverlayDevices } from './overlay-devices.ts';
import { isEnlarged, type LocalEndpoint, subnetIndexOf } from './plan.ts';
import { atStage, tunnelsOf } from './tunnels.ts';
import type { Wireguard } from './wireguard.ts';

const DEFAULT_VXLAN_PORT = 4789;

/** Between two runs for a network: rows that come one by one, as when many containers start, share one. */
const REST_MS = 150;

interface Components {
  readonly clock: Clock;
  readonly kernel: Kernel;
  readonly gossip: GossipApi;
  readonly records: Records;
  readonly engine: BalancerEngineFactory;
  readonly firewall: Pick<HostFirewall, 'setIngressTunnel'>;
  readonly gate: IngressGate;
  readonly relay: PortRelay;
  readonly esp: Esp;
  readonly wireguard: Wireguard;
  /** The VXLAN filter. */
  readonly filter: {
    join(dataPathAddr: string, port: number): void;
    protect(): Promise<void>;
  };
  readonly logger: Logger;
  /** This host has IPv6. */
  readonly ipv6: boolean;
}

/**
 * The overlays of this node. A network is present while a container is attached to it; the ingress
 * network while the node has an attachment. Everything for one network happens in turn.
 */
export class Overlays {
  readonly #components: Components;
  readonly #lock = new KeyedLock();
  readonly #present = new Map<string, Overlay>();
  readonly #refreshers = new Map<string, Coalescer>();
  readonly #droppedFrames: DroppedFrames;
  readonly #balancers: Balancers;
  readonly #ingressChanged = new Listeners();
  readonly #settled = new Listeners<[networkId: string]>();
  #attachments = new Map<string, OverlayAttachment>();
  #identity: SwarmIdentity | undefined;
  /** As the managers named it. */
  #port: number | undefined;
  /** That of the swarm. New overlays have it at once, and the others after `followStage`. */
  encryptionStage = EncryptionStage.OFF;

  constructor(components: Components) {
    this.#components = components;
    this.#droppedFrames = new DroppedFrames(components);
    this.#balancers = new Balancers(components);
  }

  get identity(): SwarmIdentity | undefined {
    return this.#identity;
  }

  get(networkId: string): Overlay | undefined {
    return this.#present.get(networkId);
  }

  list(): readonly Overlay[] {
    return [...this.#present.values()];
  }

  /** A removed ingress network stays beside its successor until its last task has stopped. */
  get ingress(): Overlay | undefined {
    return this.list().findLast(({ network }) => network.ingress);
  }

  /** Calls `listener` when the ingress network, its load balancer or its reachable endpoints may have changed. */
  onIngressChange(listener: () => void): void {
    this.#ingressChanged.add(listener);
  }

  /** Calls `listener` when an overlay's first exchange with the other nodes has ended. */
  onSettled(listener: (networkId: string) => void): () => void {
    return this.#settled.add(listener);
  }

  hasEncrypted(encryption: Encryption): boolean {
    if (encryption === 'wireguard' && this.encryptionStage !== EncryptionStage.OFF) return true;
    return this.list().some(({ network }) => encryptionOf(network.options) === encryption);
  }

  get dataPathPort(): number {
    return this.#port || this.#identity?.dataPathPort || DEFAULT_VXLAN_PORT;
  }

  /** What the managers assigned to this node on the network, whether it is present or not. */
  attachment(networkId: string): OverlayAttachment | undefined {
    return this.#attachments.get(networkId);
  }

  /** Namespaces that must outlive a clean-up. */
  netnsInUse(): Netns[] {
    const own = this.list().flatMap((overlay) => [
      overlay.devices.netns,
      ...(overlay.balancer ? [overlay.balancer.sandbox.netns] : []),
    ]);
    return this.hasEncrypted('wireguard') ? [...own, WIREGUARD_NETNS] : own;
  }

  /** Resolves when no refresh runs; there must be no more rows to come. */
  async stop(): Promise<void> {
    await Promise.all([
      ...[...this.#refreshers.values()].map((refresher) => refresher.stop()),
      ...this.list().map(({ devices }) => devices.stop()),
    ]);
  }

  async join(identity: SwarmIdentity): Promise<void> {
    this.#identity = identity;
    this.#joinDataPath(identity);
    for (const overlay of this.list()) this.#announce(overlay, identity);
    try {
      await this.#applyAttachments();
    } catch (error) {
      // Attachments of an earlier life: the manager's answer will tell the current ones.
      const text = errorMessage(error);
      this.#components.logger.error({ error: text }, 'cannot set up the networks of this node');
    }
  }

  /** A VXLAN device keeps its port, so all are made anew. Resolves with whether it was another. */
  async movePort(port: number): Promise<boolean> {
    if (!this.#identity || port === 0 || port === this.dataPathPort) return false;
    this.#port = port;
    this.#joinDataPath(this.#identity);
    await this.#guardIngress();
    const move = async (id: string) => {
      await this.#lock.run(id, () => this.#present.get(id)?.devices.removeVxlans());
      await this.repair(id);
    };
    await Promise.all([...this.#present.keys()].map(move));
    return true;
  }

  /** Brings the present overlays to `encryptionStage`. */
  async followStage(): Promise<void> {
    const { wireguard } = this.#components;
    if (this.encryptionStage !== EncryptionStage.OFF) await wireguard.protect('the data path');
    const follow = async (id: string) => {
      await this.#lock.run(id, async () => {
        await this.#present.get(id)?.prepareStage(this.encryptionStage);
        await this.#repair(id, FULL_SCOPE);
      });
      await this.refresh(id);
    };
    await allOf([...this.#present.keys()].map((id) => () => follow(id)));
    await this.#guardIngress();
    this.#ingressChanged.emit();
  }

  #joinDataPath(identity: SwarmIdentity): void {
    const { esp, filter, wireguard } = this.#components;
    filter.join(identity.dataPathAddr, this.dataPathPort);
    esp.join({
      nodeId: identity.nodeId,
      port: outerPort('esp', this.dataPathPort),
      isIpv6: identity.dataPathAddr.includes(':'),
      isNeeded: this.hasEncrypted('esp'),
    });
    wireguard.join({
      ...identity,
      port: outerPort('wireguard', this.dataPathPort),
      isNeeded: this.hasEncrypted('wireguard'),
    });
  }

  /** Removes every overlay; containers must have been disconnected. */
  async leave(): Promise<void> {
    this.#attachments = new Map();
    await this.#applyAttachments();
    await this.#components.esp.leave();
    await this.#components.wireguard.leave();
    this.#identity = undefined;
    this.#port = undefined;
  }

  async setAttachments(attachments: readonly OverlayAttachment[]): Promise<void> {
    this.#attachments = new Map(attachments.map((entry) => [entry.network.id, entry]));
    if (this.#identity) await this.#applyAttachments();
  }

  attach(network: NetworkConfig, endpoint: LocalEndpoint): Promise<void> {
    this.#check(network, endpoint);
    return this.#lock.run(network.id, () =>
      undoing(async (undo) => {
        undo.push(() => this.#removeIfUnused(network.id));
        const overlay = await this.#ensure(network);
        undo.push(() => {
          overlay.delete(endpoint.id);
          return overlay.devices.release(endpoint.id);
        });
        await overlay.devices.attach(endpoint);
        overlay.add(endpoint);
        await this.#syncAttachment(network.id);
      }),
    );
  }

  /** The devices in the container are the caller's to remove. */
  detach(networkId: string, endpointId: string): Promise<void> {
    return this.#lock.run(networkId, async () => {
      this.#present.get(networkId)?.delete(endpointId);
      await this.#removeIfUnused(networkId);
      await this.#present.get(networkId)?.devices.release(endpointId);
    });
  }

  /** Takes over an endpoint that is wired already. */
  adopt(network: NetworkConfig, endpoint: LocalEndpoint): Promise<void> {
    return this.#lock.run(network.id, () => {
      const overlay = this.#present.get(network.id) ?? this.#adoptOverlay(network);
      this.#enlarge(overlay, network);
      overlay.devices.adoptEndpoint(endpoint);
      overlay.add(endpoint);
    });
  }

  /** Takes over balancers, and the ingress network, by the attachments of an earlier life. */
  async adoptAttachments({ attachments, dataPathPort }: Assigned): Promise<void> {
    this.#port = dataPathPort;
    this.#attachments = new Map(attachments.map((entry) => [entry.network.id, entry]));
    for (const attachment of attachments) {
      const { network } = attachment;
      const isThere = this.#components.kernel.hasNetns(overlayNetns(network.id));
      if (network.ingress && isThere && !this.#present.has(network.id)) this.#adoptOverlay(network);
      const overlay = this.#present.get(network.id);
      if (!overlay) continue;
      this.#enlarge(overlay, network);
      await this.#balancers.adopt(overlay, attachment);
    }
    await this.#guardIngress();
  }

  /** After rows of a network changed. Failures are logged: the next change tries again. */
  refresh(networkId: string): Promise<void> {
    let refresher = this.#refreshers.get(networkId);
    if (!refresher) {
      refresher = new Coalescer(
        () => this.#lock.run(networkId, () => this.#sync(networkId)),
        () => sleep(this.#components.clock, REST_MS),
      );
      this.#refreshers.set(networkId, refresher);
    }
    return refresher.run().catch((error) => {
      this.#components.logger.error(
        { networkId, error: errorMessage(error) },
        'cannot reconcile the network',
      );
    });
  }

  /** The part of `refresh` that the proxy needs, without its batching. A `refresh` must follow, which logs failures. */
  refreshRoutes(ingressId: string): void {
    const sync = async () => {
      await this.#present.get(ingressId)?.syncPeers();
      this.#ingressChanged.emit();
    };
    this.#lock.run(ingressId, sync).catch(() => {});
  }

  /**
   * Puts back what others changed in the namespaces of a network. Before this node is in its swarm, it
   * does not know the port of the VXLAN devices.
   */
  repair(networkId: string, scope = FULL_SCOPE): Promise<Repair[]> {
    return this.#lock.run(networkId, () => this.#repair(networkId, scope));
  }

  async #repair(networkId: string, scope: Scope): Promise<Repair[]> {
    const overlay = this.#present.get(networkId);
    if (!overlay || !this.#identity) return [];
    const port = this.dataPathPort;
    const outside = await this.#protect(overlay.network);
    const { balancer } = overlay;
    const legs = balancer ? balancerInterfaces(overlay.network, balancer.endpoint) : [];
    const endpoints = [...overlay.endpoints.values(), ...legs];
    if (scope.isFull) overlay.devices.peers.suspect();
    const repairs = [...outside, ...(await overlay.devices.repair(port, endpoints))];
    // Each local attachment changes the overlay's namespace, and must not cost a comparison of all VIPs.
    const isSuspect = repairs.length > 0 || (balancer && scope.includes(balancer.sandbox.netns));
    if (isSuspect) repairs.push(...(await this.#repairBalancer(overlay)));
    if (scope.isFull) void overlay.replan().then(() => this.refresh(networkId));
    return repairs;
  }

  async #repairBalancer(overlay: Overlay): Promise<readonly Repair[]> {
    const { balancer, network } = overlay;
    // It could not be created while the overlay's namespace was missing.
    if (!balancer) await this.#syncAttachment(network.id);
    const repairs = await this.#balancers.repair(overlay);
    if (repairs || !balancer) return repairs ?? [];
    await this.#balancers.remove(overlay);
    if (network.ingress) this.#ingressChanged.emit();
    await this.#syncAttachment(network.id);
    const { netns } = balancer.sandbox;
    return [
      { kind: 'namespace', netns, what: `missing load balancer namespace of ${network.name}` },
    ];
  }

  async #sync(networkId: string): Promise<void> {
    const overlay = this.#present.get(networkId);
    if (!overlay) {
      this.#refreshers.delete(networkId);
      return;
    }
    await overlay.syncPeers();
    if (overlay.network.ingress) this.#ingressChanged.emit();
    await overlay.syncBalancer();
  }

  #check(network: NetworkConfig, endpoint: LocalEndpoint): void {
    if (!this.#identity) {
      throw new SwarmError(
        'SWM_FAILED_PRECONDITION',
        `network ${network.name} requires a swarm, and this node is not part of one`,
      );
    }
    const ip = ipOf(endpoint.address);
    if (!isIp(ip) || subnetIndexOf(network, ip) < 0) {
      throw new SwarmError(
        'SWM_INVALID_ARGUMENT',
        `the address "${endpoint.address}" is not in any subnet of network ${network.name}`,
      );
    }
  }

  async #ensure(network: NetworkConfig): Promise<Overlay> {
    const present = this.#present.get(network.id);
    if (present && this.#enlarge(present, network)) {
      await present.devices.repairRules();
      await this.#balancers.repair(present);
      void this.refresh(network.id);
    }
    if (present) return present;
    const [port, stage] = [this.dataPathPort, this.encryptionStage];
    const overlay = this.#newOverlay(network, { adopted: false });
    await this.#protect(overlay.network);
    await overlay.devices.create(port);
    if (port !== this.dataPathPort || stage !== this.encryptionStage) return this.#ensure(network);
    this.#present.set(network.id, overlay);
    if (this.#identity) this.#announce(overlay, this.#identity);
    return overlay;
  }

  /** To be awaited before packets of a network can leave. */
  async #protect({ name, options, encryptionStage }: NetworkConfig): Promise<readonly Repair[]> {
    const { esp, filter, wireguard } = this.#components;
    const encryption = encryptionOf(options);
    await filter.protect();
    if (encryption === 'wireguard' || encryptionStage) return wireguard.protect(`network ${name}`);
    if (encryption === 'esp') await esp.protect(name);
    return [];
  }

  /** Each endpoint carries a copy of its network, and the newest counts. Returns whether it added subnets. */
  #enlarge(overlay: Overlay, network: NetworkConfig): boolean {
    if (!isEnlarged(overlay.network, network)) return false;
    overlay.enlarge(meshNetwork(network, hasIpv6(overlay.network)).subnets);
    return true;
  }

  #adoptOverlay(network: NetworkConfig): Overlay {
    const overlay = this.#newOverlay(network, { adopted: true });
    overlay.devices.adopt();
    this.#present.set(network.id, overlay);
    return overlay;
  }

  #newOverlay(assigned: NetworkConfig, { adopted }: { adopted: boolean }): Overlay {
    const staged = atStage(assigned, this.encryptionStage);
    const network = meshNetwork(staged, this.#components.ipv6 && carriesIpv6(staged));
    const droppedFrames = this.#droppedFrames;
    const devices = new OverlayDevices({ ...this.#components, droppedFrames }, { network });
    return new Overlay({ ...this.#components, devices }, { network, adopted });
  }

  #announce(overlay: Overlay, identity: SwarmIdentity): void {
    const settling = overlay.announce(identity);
    const refresh = () => this.refresh(overlay.network.id);
    const onSettled = () => {
      this.#settled.emit(overlay.network.id);
      return refresh();
    };
    settling.then(onSettled, refresh);
    void refresh();
  }

  async #removeIfUnused(networkId: string): Promise<void> {
    const overlay = this.#present.get(networkId);
    if (!overlay) return;
    const own = overlay.balancer?.endpoint.id;
    const isUsed = [...overlay.endpoints.keys()].some((id) => id !== own);
    const isHeld = overlay.network.ingress && this.#attachments.has(networkId);
    if (isUsed || isHeld) return;
    await this.#balancers.remove(overlay);
    overlay.silence();
    this.#present.delete(networkId);
    await overlay.devices.remove();
  }

  async #applyAttachments(): Promise<void> {
    const ingress = [...this.#attachments.values()].filter(({ network }) => network.ingress);
    const ids = new Set([...this.#present.keys(), ...ingress.map(({ network }) => network.id)]);
    const failures: unknown[] = [];
    for (const id of ids) {
      const applying = this.#lock.run(id, async () => {
        const attachment = this.#attachments.get(id);
        if (attachment?.network.ingress) await this.#ensure(attachment.network);
        await this.#syncAttachment(id);
        await this.#removeIfUnused(id);
      });
      // One network that this node cannot have is no reason to be without the others.
      await applying.catch((error) => failures.push(error));
    }
    this.#ingressChanged.emit();
    await this.#guardIngress();
    if (failures.length > 0) throw failures[0];
  }

  #guardIngress(): Promise<void> {
    const network = this.ingress?.network;
    const vni = network?.subnets[0]?.vni;
    const [sending] = network ? tunnelsOf(network, this.dataPathPort) : [];
    const tunnel = vni && sending ? { port: sending.port, vni } : undefined;
    return this.#components.firewall.setIngressTunnel(tunnel);
  }

  /** Makes the balancer of a present network the one that the attachments ask for. */
  async #syncAttachment(networkId: string): Promise<void> {
    const overlay = this.#present.get(networkId);
    if (!overlay) return;
    const isNew = await this.#balancers.follow(overlay, this.#attachments.get(networkId));
    if (isNew) void this.refresh(networkId);
  }
}
