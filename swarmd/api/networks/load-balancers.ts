import { loadBalancerNames, type NetworkView } from '../../../netdriver/index.ts';
import type { ListedNetwork } from './directory.ts';

/**
 * Forced disconnects of the load balancer endpoint that inspect lists among a network's containers. Ansible
 * disconnects all of these before it removes a network. Docker deletes the endpoint, which breaks the network's
 * VIPs on that node. Here it serves until the network leaves the node, and is only no longer listed.
 */
export class DisconnectedLoadBalancers {
  readonly #inspect: (networkId: string) => NetworkView | undefined;
  readonly #networkIds = new Set<string>();

  constructor(inspect: (networkId: string) => NetworkView | undefined) {
    this.#inspect = inspect;
  }

  /** Returns whether `ref` names the endpoint, which may have left with the network's last container. */
  disconnect(network: ListedNetwork, ref: string): boolean {
    const { key, name } = loadBalancerNames(network);
    if (network.driver !== 'overlay' || (ref !== key && ref !== name)) return false;
    this.#networkIds.add(network.id);
    for (const id of this.#networkIds) if (!this.#inspect(id)) this.#networkIds.delete(id);
    return true;
  }

  /** The network's view without a disconnected endpoint. */
  view(network: ListedNetwork): NetworkView | undefined {
    const view = this.#inspect(network.id);
    if (!view || !this.#networkIds.has(network.id)) return view;
    const { [loadBalancerNames(network).key]: _, ...containers } = view.containers;
    return { ...view, containers };
  }
}
