import { EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import { newerGrant } from '../base/newer-grant.ts';
import { convergenceTime } from '../gossip/convergence-time.ts';
import type { GossipApi } from '../gossip/types.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { type DrainComponents, drained } from './drain.ts';
import { endpointRecordOf, overlayEndpoint } from './endpoint-records.ts';
import type { Sandbox, SandboxEndpoint } from './sandbox.ts';

interface Components extends DrainComponents {
  readonly gossip: GossipApi;
  readonly overlays: Overlays;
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

  /** Resolves when the balancers send no new connections. */
  async disableService(sandbox: Sandbox): Promise<void> {
    if (!sandbox.serviceEnabled) return;
    sandbox.serviceEnabled = false;
    const { gossip, overlays } = this.#components;
    let nodes = 0;
    const ownBalancers: Promise<void>[] = [];
    for (const endpoint of sandbox.endpoints.values()) {
      if (!endpoint.config.service) continue;
      this.announce(sandbox, endpoint);
      const { id } = endpoint.config.network;
      ownBalancers.push(overlays.refresh(id));
      nodes = Math.max(nodes, gossip.networkPeers(id).length);
    }
    if (nodes === 0) return;
    await drained(this.#components, {
      netns: sandbox.netns,
      convergenceMs: convergenceTime(nodes),
      followed: Promise.all(ownBalancers),
    });
  }
}
