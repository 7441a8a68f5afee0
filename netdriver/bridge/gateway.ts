import { createHash } from 'node:crypto';
import { contains, ipOf } from '../base/ipv4.ts';
import { GATEWAY_NETWORK } from '../base/names.ts';
import type { SubnetConfig } from '../base/types.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import { type BridgeEndpoint, type Bridges, mtuOf } from './bridges.ts';
import type { LocalNetworks } from './local-networks.ts';

interface Components {
  readonly kernel: Kernel;
  readonly bridges: Bridges;
  readonly networks: LocalNetworks;
}

/** With the subnets of the bridge, which has one family or both. */
export interface GatewayEndpoint extends BridgeEndpoint {
  readonly subnets: readonly SubnetConfig[];
  readonly mtu: number;
}

/**
 * The bridge `swarm_gwbridge`, through which sandboxes on overlays reach the outside. Endpoints on
 * it belong to the sandbox, not to a network that users attach; an owner has at most one.
 */
export class Gateway {
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  async attach(
    owner: string,
    name: string,
    target: { netns: Netns; ifname: string; open?: boolean },
  ): Promise<GatewayEndpoint> {
    const network = await this.#components.networks.gateway();
    const endpoint = await this.#components.bridges.attach(network, {
      endpointId: endpointIdOf(owner),
      name: `gateway_${name}`,
      address: '',
      mac: '',
      ...target,
    });
    return { ...endpoint, subnets: network.subnets, mtu: mtuOf(network) };
  }

  async detach(owner: string): Promise<void> {
    const network = this.#components.networks.find(GATEWAY_NETWORK);
    if (network) await this.#components.bridges.detach(network, endpointIdOf(owner));
  }

  /** Finds the endpoint of an earlier life by its address; undefined when there is none. */
  async adopt(
    owner: string,
    name: string,
    target: { netns: Netns; open?: boolean },
  ): Promise<(GatewayEndpoint & { ifname: string }) | undefined> {
    const network = this.#components.networks.find(GATEWAY_NETWORK);
    const [subnet] = network?.subnets ?? [];
    if (!network || !subnet) return undefined;
    const found = this.#components.kernel
      .state(target.netns)
      .addresses.find(({ address }) => contains(subnet.subnet, ipOf(address)));
    if (!found) return undefined;
    const { dev: ifname, address } = found;
    const endpoint = await this.#components.bridges.adopt(network, {
      endpointId: endpointIdOf(owner),
      name: `gateway_${name}`,
      address,
      mac: '',
      ifname,
      ...target,
    });
    return { ifname, ...endpoint, subnets: network.subnets, mtu: mtuOf(network) };
  }
}

/** The same after a restart: the host's device is named after it. */
function endpointIdOf(owner: string): string {
  return createHash('sha256').update(`gateway ${owner}`).digest('hex');
}
