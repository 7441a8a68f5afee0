import type { Clock } from '../../common/async/clock.ts';
import { undoing } from '../../common/async/undo.ts';
import { overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import type { BalancerEngineFactory } from '../balancer/engine.ts';
import { LoadBalancer } from '../balancer/load-balancer.ts';
import type { PortRelay } from '../balancer/types.ts';
import { addressesOf } from '../base/dual-stack.ts';
import type { NetworkConfig } from '../base/types.ts';
import type { Kernel } from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import {
  balancerDevices,
  balancerEndpointOf,
  balancerInterfaces,
  balancerNetnsOf,
  type OverlayAttachment,
} from './balancer-endpoint.ts';
import type { IngressGate } from './ingress-gate.ts';
import type { Overlay } from './overlay.ts';
import { configureOps } from './plan.ts';

interface Components {
  readonly clock: Clock;
  readonly kernel: Kernel;
  readonly engine: BalancerEngineFactory;
  readonly gate: IngressGate;
  readonly relay: PortRelay;
}

/** Gives overlays that are present on this node the balancers that the managers assigned to it. */
export class Balancers {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Takes over the balancer of an earlier life, if it is all there. */
  async adopt(overlay: Overlay, attachment: OverlayAttachment): Promise<void> {
    const { network, address } = attachment;
    const sandbox = this.#newBalancer(overlay.network, attachment);
    const [own = ''] = addressesOf(network, address);
    if (!sandbox.adopt(own)) return;
    const addresses = addressesOf(overlay.network, address);
    if (network.ingress && !(await this.#components.gate.adopt(sandbox.netns, addresses))) {
      await sandbox.remove();
      return;
    }
    const endpoint = balancerEndpointOf(attachment);
    overlay.balancer = { sandbox, endpoint };
    overlay.devices.adoptEndpoint(endpoint);
    overlay.add(endpoint);
  }

  /** Makes the balancer the one that `attachment` asks for; resolves with whether it is a new one. */
  async follow(overlay: Overlay, attachment: OverlayAttachment | undefined): Promise<boolean> {
    if (overlay.balancer?.endpoint.address === attachment?.address) {
      if (attachment) renewGrant(overlay, attachment);
      return false;
    }
    await this.remove(overlay);
    if (!attachment) return false;
    await this.#create(overlay, attachment);
    return true;
  }

  /** Puts back what others changed; undefined when its namespace is gone. */
  async repair({ balancer, network }: Overlay): Promise<readonly Repair[] | undefined> {
    if (!balancer) return [];
    const { sandbox, endpoint } = balancer;
    const gate = network.ingress ? this.#components.gate.ops : [];
    const ends = [endpoint, ...balancerInterfaces(network, endpoint)];
    const devices = ends.flatMap((end) => [
      { op: 'set-link', name: end.ifname, mtu: overlayMtu(network) } as const,
      ...configureOps(network, end),
    ]);
    return sandbox.repair([...devices, ...gate]);
  }

  async remove(overlay: Overlay): Promise<void> {
    const { balancer } = overlay;
    if (!balancer) return;
    overlay.balancer = undefined;
    overlay.delete(balancer.endpoint.id);
    await overlay.devices.release(balancer.endpoint.id);
    if (overlay.network.ingress) await this.#components.gate.close();
    await balancer.sandbox.remove();
  }

  async #create(overlay: Overlay, attachment: OverlayAttachment): Promise<void> {
    const { network } = overlay;
    const sandbox = this.#newBalancer(network, attachment);
    const endpoint = balancerEndpointOf(attachment);
    await undoing(async (undo) => {
      undo.push(() => sandbox.remove());
      await sandbox.create();
      for (const end of [endpoint, ...balancerInterfaces(network, endpoint)]) {
        await overlay.devices.attach(end);
      }
      const addresses = addressesOf(network, attachment.address);
      if (network.ingress) await this.#components.gate.open(sandbox.netns, addresses);
      overlay.balancer = { sandbox, endpoint };
      overlay.add(endpoint);
    });
    overlay.announceBalancer();
    await overlay.syncBalancer();
  }

  #newBalancer(network: NetworkConfig, { address }: OverlayAttachment): LoadBalancer {
    const deviceOf = balancerDevices(network, address);
    const relay = network.ingress ? this.#components.relay : undefined;
    const init = { netns: balancerNetnsOf(network), deviceOf };
    return new LoadBalancer({ ...this.#components, relay }, init);
  }
}

function renewGrant(overlay: Overlay, attachment: OverlayAttachment): void {
  const { balancer } = overlay;
  if (!balancer || balancer.endpoint.grant === attachment.grant) return;
  const endpoint = balancerEndpointOf(attachment);
  overlay.balancer = { ...balancer, endpoint };
  overlay.add(endpoint);
  overlay.announceBalancer();
}
