import { overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { SCHEDULER_OPTION } from '../../common/docker/networks/network-options.ts';
import type { EncryptionStage } from '../../proto/gen/swarm/data_path.ts';
import type { LoadBalancer } from '../balancer/load-balancer.ts';
import { BalancerPlanner } from '../balancer/planner.ts';
import type { BalancerPlan, BalancerScheduler } from '../balancer/types.ts';
import type { DirtyKeys } from '../base/dirty-keys.ts';
import { ipv6For } from '../base/dual-stack.ts';
import { ipOf } from '../base/ipv4.ts';
import { eachOf, paced } from '../base/steps.ts';
import type { NetworkConfig, SwarmIdentity } from '../base/types.ts';
import type { GossipApi } from '../gossip/types.ts';
import type { NetworkRecords } from '../records/network-records.ts';
import type { Records } from '../records/records.ts';
import { balancerEntry } from './balancer-endpoint.ts';
import type { IngressGate } from './ingress-gate.ts';
import type { OverlayDevices } from './overlay-devices.ts';
import { locatePeers } from './peers.ts';
import { type LocalEndpoint, subnetIndexOf } from './plan.ts';
import { atStage } from './tunnels.ts';

export interface OverlayBalancer {
  readonly sandbox: LoadBalancer;
  readonly endpoint: LocalEndpoint;
}

interface Components {
  readonly gossip: GossipApi;
  readonly records: Records;
  readonly devices: OverlayDevices;
  readonly gate: IngressGate;
}

/** One overlay network that is present on this node. */
export class Overlay {
  network: NetworkConfig;
  readonly devices: OverlayDevices;
  readonly endpoints = new Map<string, LocalEndpoint>();
  balancer: OverlayBalancer | undefined;
  readonly #gossip: GossipApi;
  readonly #records: Records;
  readonly #gate: IngressGate;
  readonly #entries: NetworkRecords;
  readonly #dirtyPeers: DirtyKeys;
  readonly #dirtyGroups: DirtyKeys;
  /** A new load balancer starts empty, so it gets a new planner. */
  readonly #planners = new WeakMap<LoadBalancer, BalancerPlanner>();
  /**
   * The rows of the other nodes are here. Until then the kernel's state, taken over from an earlier
   * life, knows more than the rows do, and nothing is removed from it.
   */
  #settled: boolean;
  #hasKeptPeers = true;
  #identity: SwarmIdentity | undefined;

  constructor(components: Components, init: { network: NetworkConfig; adopted: boolean }) {
    this.#gossip = components.gossip;
    this.#records = components.records;
    this.#gate = components.gate;
    this.#entries = components.records.of(init.network.id);
    this.#dirtyPeers = this.#entries.watch('peers');
    this.#dirtyGroups = this.#entries.watch('endpoints');
    this.devices = components.devices;
    this.network = init.network;
    this.#settled = !init.adopted;
  }

  get settled(): boolean {
    return this.#settled;
  }

  /**
   * Starts to tell and to hear, or starts anew. Resolves when the first exchange with the others is
   * over.
   */
  async announce(identity: SwarmIdentity): Promise<void> {
    if (this.#identity) this.#settled = false;
    this.#identity = identity;
    this.#gossip.joinNetwork(this.network.id);
    for (const endpoint of this.endpoints.values()) this.#announceEndpoint(endpoint);
    this.announceBalancer();
    if (this.#settled) return;
    await this.#gossip.synced(this.network.id);
    await this.#records.verify(this.network.id);
    this.#settled = true;
  }

  /** The safety net under incremental planning: reads all of gossip, and has the next sync plan everything. */
  async replan(): Promise<void> {
    if (!this.#identity || !this.#settled) return;
    await this.#records.verify(this.network.id);
    this.#dirtyPeers.add([...this.#entries.keys('peers'), ...this.devices.peers.addresses()]);
    this.#planner?.replan();
  }

  /** Takes added subnets, and has the next sync plan the endpoints that were ignored without them. */
  enlarge(subnets: NetworkConfig['subnets']): void {
    this.network = { ...this.network, subnets };
    this.devices.setNetwork(this.network);
    this.#dirtyPeers.add(this.#entries.keys('peers'));
    this.#planner?.replan();
  }

  /** Takes another stage of encryption. `OverlayDevices.repair` completes it. */
  prepareStage(stage: EncryptionStage): Promise<void> {
    this.network = atStage(this.network, stage);
    this.#planner?.setMtu(overlayMtu(this.network));
    return this.devices.prepareStage(this.network);
  }

  /** The load balancer's plans for one family, one per service. */
  plans(isIpv6: boolean): Omit<BalancerPlan, 'ipv6'>[] {
    return (this.#planner?.plans() ?? []).flatMap((plan) => (isIpv6 ? plan.ipv6 : plan) ?? []);
  }

  silence(): void {
    if (this.#identity) this.#gossip.leaveNetwork(this.network.id);
    this.#records.forget(this.network.id);
    this.#identity = undefined;
  }

  add(endpoint: LocalEndpoint): void {
    this.endpoints.set(endpoint.id, endpoint);
    this.#dirtyPeers.add([ipOf(endpoint.address)]);
    this.#announceEndpoint(endpoint);
  }

  delete(endpointId: string): void {
    const endpoint = this.endpoints.get(endpointId);
    if (!endpoint) return;
    this.endpoints.delete(endpointId);
    this.#dirtyPeers.add([ipOf(endpoint.address)]);
    if (!this.#identity) return;
    this.#gossip.remove(this.network.id, 'peers', endpointId);
    this.#gossip.remove(this.network.id, 'endpoints', endpointId);
  }

  /** To be called when it has another endpoint; `announce` tells of it too. */
  announceBalancer(): void {
    if (!this.balancer || !this.#identity) return;
    const { endpoint } = this.balancer;
    const value = balancerEntry(this.network, endpoint);
    this.#gossip.put(this.network.id, 'endpoints', endpoint.id, value);
  }

  /** Updates the FDB and neighbour entries of the addresses that changed. */
  async syncPeers(): Promise<void> {
    if (!this.#identity) return;
    const { nodeId } = this.#identity;
    const { peers } = this.devices;
    await peers.load();
    // Entries that were kept while gossip was incomplete.
    if (this.#settled && this.#hasKeptPeers) this.#dirtyPeers.add(peers.addresses());
    const mayRemove = this.#settled;
    this.#hasKeptPeers = !mayRemove;
    const addresses = new Set([...this.endpoints.values()].map(({ address }) => ipOf(address)));
    const local = { nodeId, addresses };
    const vteps = new Map<string, string | undefined>();
    const locate = (ip: string) => {
      const vtep = locatePeers(this.network, this.#entries.peers(ip), local).get(ip);
      if (vtep || mayRemove) vteps.set(ip, vtep);
    };
    this.#entries.settle();
    await paced(eachOf(this.#dirtyPeers.take(), locate));
    await peers.update(vteps);
  }

  /** Updates the load balancer, and the host's published ports, for the services that changed. */
  async syncBalancer(): Promise<void> {
    const { balancer, network } = this;
    if (!balancer || !this.#identity || !this.#settled) return;
    const planner = this.#planner ?? this.#newPlanner(balancer, this.#identity);
    await planner.flush(async (change) => {
      await balancer.sandbox.apply(change);
      if (network.ingress) await this.#gate.publish(change.services);
    });
  }

  get #planner(): BalancerPlanner | undefined {
    return this.balancer && this.#planners.get(this.balancer.sandbox);
  }

  #newPlanner({ endpoint, sandbox }: OverlayBalancer, { nodeId }: SwarmIdentity): BalancerPlanner {
    const planner = new BalancerPlanner(
      { records: this.#entries, dirty: this.#dirtyGroups },
      {
        address: ipOf(endpoint.address),
        scheduler: schedulerOf(this.network),
        mtu: overlayMtu(this.network),
        ingress: this.network.ingress,
        nodeId,
        isRoutable: (ip) => !this.network.ingress || subnetIndexOf(this.network, ip) >= 0,
        ipv6Of: (ip) => ipv6For(this.network, ip),
      },
    );
    this.#planners.set(sandbox, planner);
    return planner;
  }

  #announceEndpoint(endpoint: LocalEndpoint): void {
    if (!this.#identity) return;
    const value = Buffer.from(endpoint.grant, 'base64');
    this.#gossip.put(this.network.id, 'peers', endpoint.id, value);
  }
}

function schedulerOf(network: NetworkConfig): BalancerScheduler {
  return network.options[SCHEDULER_OPTION] === 'sh' ? 'sh' : 'rr';
}
