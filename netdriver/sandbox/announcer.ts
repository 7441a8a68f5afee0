import { EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import { newerGrant } from '../base/newer-grant.ts';
import { convergenceTime } from '../gossip/sync/convergence-time.ts';
import type { GossipApi } from '../gossip/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import type { Records } from '../records/records.ts';
import { type DrainComponents, drained, replaced } from './drain.ts';
import { endpointRecordOf, overlayEndpoint } from './endpoint-records.ts';
import type { Sandbox, SandboxEndpoint } from './sandbox.ts';

interface Components extends DrainComponents {
  readonly gossip: GossipApi;
  readonly overlays: Overlays;
  readonly records: Records;
}

/**
 * Tells the other nodes of the endpoints of this one. What their balancers hear is what lets a service's traffic in,
 * and out again.
 */
export class Announcer {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  announce(sandbox: Sandbox, endpoint: SandboxEndpoint): void {
    const { gossip, overlays } = this.#components;
    const { network, endpointId, service } = endpoint.config;
    if (network.driver !== 'overlay' || !overlays.identity) return;
    // An unready task is announced for its DNS names, and the ingress network has none.
    if (service && !sandbox.wasReady && network.ingress) return;
    const value = EndpointRecord.encode(endpointRecordOf(sandbox, endpoint)).finish();
    gossip.put(network.id, 'endpoints', endpointId, value);
  }

  /** Passes a changed endpoint on to its overlay and to the other nodes. */
  update(sandbox: Sandbox, endpoint: SandboxEndpoint): void {
    const overlay = this.#components.overlays.get(endpoint.config.network.id);
    overlay?.add(overlayEndpoint(sandbox, endpoint));
    this.announce(sandbox, endpoint);
  }

  /** Does nothing unless `grant` is newer than that of the sandbox's endpoint on the network. */
  renewGrant(sandbox: Sandbox, networkId: string, grant: string): void {
    const endpoint = sandbox.endpoints.get(networkId);
    const held = endpoint?.config.grant ?? '';
    if (!endpoint || newerGrant(held, grant) === held) return;
    const renewed = { ...endpoint, config: { ...endpoint.config, grant } };
    sandbox.endpoints.set(networkId, renewed);
    this.update(sandbox, renewed);
  }

  announceAll(sandbox: Sandbox): void {
    for (const endpoint of sandbox.endpoints.values()) this.announce(sandbox, endpoint);
  }

  /** By which families a task answers clients of the mesh depends on its other networks. */
  announceEgress(sandbox: Sandbox): void {
    if (sandbox.ingress) this.announce(sandbox, sandbox.ingress);
  }

  enableService(sandbox: Sandbox, { starting }: { starting: boolean }): void {
    sandbox.serviceStarting = starting;
    sandbox.serviceEnabled = true;
    sandbox.wasReady = true;
    this.announceAll(sandbox);
  }

  /** Resolves when the load balancers send no new connections. */
  async disableService(sandbox: Sandbox): Promise<void> {
    const { clock, overlays } = this.#components;
    const isLastBackend = () => this.#isLastBackend(sandbox);
    if (isLastBackend()) await replaced(clock, isLastBackend, this.#convergenceMs(sandbox));
    if (!sandbox.serviceEnabled) return;
    sandbox.serviceEnabled = false;
    const backends = this.#backendsOf(sandbox);
    if (backends.length === 0) return;
    for (const endpoint of backends) this.announce(sandbox, endpoint);
    await drained(this.#components, {
      netns: sandbox.netns,
      devices: backends.map(({ ifname }) => ifname),
      convergenceMs: this.#convergenceMs(sandbox),
      followed: Promise.all(backends.map(({ config }) => overlays.refresh(config.network.id))),
    });
  }

  /** The sandbox's service endpoints, without those that are being removed. */
  #backendsOf(sandbox: Sandbox): SandboxEndpoint[] {
    const { overlays } = this.#components;
    return [...sandbox.endpoints.values()].filter(
      ({ config: { endpointId, network, service } }) =>
        service && overlays.get(network.id)?.endpoints.has(endpointId),
    );
  }

  /** Whether, on one of its networks, this node knows no other task that takes the service's connections. */
  #isLastBackend(sandbox: Sandbox): boolean {
    if (!sandbox.serviceEnabled) return false;
    const isOther = ({ record }: EndpointEntry) =>
      record.containerId !== sandbox.id && !record.serviceDisabled;
    return this.#backendsOf(sandbox).some(({ config: { network, service } }) => {
      const records = this.#components.records.of(network.id);
      return service && !records.endpoints(service.id).some(isOther);
    });
  }

  #convergenceMs(sandbox: Sandbox): number {
    const { gossip } = this.#components;
    const sizes = this.#backendsOf(sandbox).map(
      ({ config }) => gossip.networkPeers(config.network.id).length,
    );
    return convergenceTime(Math.max(0, ...sizes));
  }
}
