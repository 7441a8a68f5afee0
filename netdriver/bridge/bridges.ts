import { KeyedLock } from '../../common/async/keyed-lock.ts';
import { undoing } from '../../common/async/undo.ts';
import { SwarmError } from '../../common/base/errors.ts';
import {
  ICC_OPTION,
  isSwitchedOff,
  MASQUERADE_OPTION,
  sourceAddressOf,
} from '../../common/docker/networks/bridge-options.ts';
import { MTU_OPTION } from '../../common/docker/networks/network-options.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { addressesOf, hasIpv6, ipv6Sysctls } from '../base/dual-stack.ts';
import { contains, ipOf, macOf, prefixOf } from '../base/ipv4.ts';
import { hostVeth } from '../base/names.ts';
import type { NetworkConfig } from '../base/types.ts';
import { createIpv6Device } from '../kernel/ipv6-device.ts';
import {
  HOST,
  isKernelError,
  type Kernel,
  type LinkOp,
  LOCAL_TABLE,
  type NamespaceState,
  type Netns,
} from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { isDetached, repairsOf, restore } from '../reconcile/restore.ts';
import { allocateAddresses } from './address-allocator.ts';
import type { HostFirewall } from './host-firewall.ts';
import { deviceOf, type LocalNetworks } from './local-networks.ts';

const DEFAULT_MTU = 1500;

export interface BridgeEndpointRequest {
  readonly endpointId: string;
  /** Who it is, for messages. */
  readonly name: string;
  /** An address of the subnet, or '' for the next free one. */
  readonly address: string;
  /** As in `EndpointConfig`. */
  readonly ipv6Address?: string | undefined;
  readonly linkLocal?: readonly string[] | undefined;
  readonly mac: string;
  readonly netns: Netns;
  readonly ifname: string;
  /** Every other endpoint may talk to it, also where endpoints may not talk to each other. */
  readonly open?: boolean;
}

export interface BridgeEndpoint {
  /** CIDR. */
  readonly address: string;
  /** As in `EndpointConfig`. */
  readonly ipv6Address?: string;
  readonly mac: string;
  /** '' on an internal network, and on one without IPv4. */
  readonly gateway: string;
}

/**
 * The bridges that exist on the host now, and the endpoints on them. A bridge comes with its first
 * endpoint and goes with its last.
 */
export class Bridges {
  readonly #kernel: Kernel;
  readonly #firewall: HostFirewall;
  readonly #networks: LocalNetworks;
  readonly #lock = new KeyedLock();
  /** Network id to endpoint id to the endpoint, with the address that it got. */
  readonly #endpoints = new Map<string, Map<string, BridgeEndpointRequest>>();
  /** Endpoints that keep their address until their devices are gone, and are not repaired. */
  readonly #leaving = new Set<string>();
  /** Counts the finished operations that may have changed the host's devices. */
  #changes = 0;

  constructor(components: { kernel: Kernel; firewall: HostFirewall; networks: LocalNetworks }) {
    this.#kernel = components.kernel;
    this.#firewall = components.firewall;
    this.#networks = components.networks;
  }

  endpoints(networkId: string): readonly { endpointId: string; name: string }[] {
    const endpoints = this.#endpoints.get(networkId) ?? new Map();
    return [...endpoints].map(([endpointId, { name }]) => ({ endpointId, name }));
  }

  /** Throws SWM_NOT_FOUND, and SWM_PERMISSION_DENIED for one that is predefined or in use. */
  async removeNetwork(id: string): Promise<void> {
    const network = this.#networks.get(id);
    if (!network) throw new SwarmError('SWM_NOT_FOUND', `network ${id} not found`);
    if (network.predefined) {
      throw new SwarmError(
        'SWM_PERMISSION_DENIED',
        `${network.name} is a pre-defined network and cannot be removed`,
      );
    }
    const active = this.endpoints(id);
    if (active.length > 0) {
      const list = active.map(({ name, endpointId }) => {
        return `name:"${name}" id:"${endpointId.slice(0, 12)}"`;
      });
      throw new SwarmError(
        'SWM_PERMISSION_DENIED',
        `network ${network.name} has active endpoints (${list.join(', ')})`,
      );
    }
    await this.#networks.remove(id);
  }

  attach(wanted: NetworkConfig, request: BridgeEndpointRequest): Promise<BridgeEndpoint> {
    return this.#change(wanted.id, () =>
      undoing(async (undo) => {
        const network = await this.#networks.provide(wanted);
        undo.push(() => this.#dismissUnused(network.id));
        const endpoint = await this.#reserve(network, request);
        undo.push(() => this.#release(network, request.endpointId));
        undo.push(() => this.#removeVeth(request.endpointId));
        await this.#wire(network, endpoint);
        return endpointOf(network, endpoint);
      }),
    );
  }

  /** Takes over an endpoint of an earlier life, whose devices are there already. */
  adopt(network: NetworkConfig, endpoint: BridgeEndpointRequest): Promise<BridgeEndpoint> {
    return this.#change(network.id, async () => {
      const isFirst = this.#add(network.id, endpoint);
      if (isFirst) await this.#configure(network);
      return endpointOf(network, endpoint);
    });
  }

  /**
   * Reads the host for one pass of repairs: once, and again only after a bridge has changed. Each container's
   * veth causes such a pass, and lengthens the dump.
   */
  hostReader(): () => NamespaceState {
    let last: { changes: number; state: NamespaceState } | undefined;
    return () => {
      if (last?.changes !== this.#changes)
        last = { changes: this.#changes, state: this.#kernel.state(HOST) };
      return last.state;
    };
  }

  /** Reconciles the bridge, its ports and its veth pairs. `readHost` is a `hostReader`. */
  repair(network: NetworkConfig, readHost: () => NamespaceState): Promise<Repair[]> {
    return this.#lock.run(network.id, async () => {
      const endpoints = [...(this.#endpoints.get(network.id)?.values() ?? [])].filter(
        ({ endpointId }) => !this.#leaving.has(endpointId),
      );
      if (endpoints.length === 0) return [];
      await this.#firewall.prepareForwarding();
      const state = readHost();
      const present = new Set(state.links.map(({ name }) => name));
      const ports = endpoints.map((endpoint) => portOf(network, endpoint));
      const plan = {
        ops: [
          ...deviceOps(network),
          ...ipv6DeviceOps(network),
          ...ports
            .filter(({ name }) => present.has(name))
            .map((port): LinkOp => ({ op: 'set-link', ...port, up: true })),
        ],
        sysctls: { ...this.#firewall.sysctlsBeside(state.links), ...deviceSysctls(network) },
      };
      const repairs = await restore(this.#kernel, HOST, plan, state);
      const cutOff = endpoints.filter(
        (e) => !present.has(hostVeth(e.endpointId)) && isDetached(this.#kernel, e),
      );
      if (repairs.length + cutOff.length > 0) this.#changes++;
      for (const endpoint of cutOff) await this.#wire(network, endpoint);
      return [...repairs, ...cutOff.flatMap((e) => repairsOf(e.netns, [pairOp(network, e)]))];
    });
  }

  /** The devices go first, those of many endpoints at a time: each takes long. */
  async detach(network: NetworkConfig, endpointId: string): Promise<void> {
    // Under the lock, so that no repair is under way that began with this endpoint.
    await this.#lock.run(network.id, () => this.#leaving.add(endpointId));
    try {
      await this.#removeVeth(endpointId);
      await this.#change(network.id, () => this.#release(network, endpointId));
    } finally {
      this.#leaving.delete(endpointId);
    }
  }

  #change<T>(networkId: string, change: () => Promise<T>): Promise<T> {
    return this.#lock.run(networkId, () => change().finally(() => this.#changes++));
  }

  /** Answers with the endpoint as it is to be, with an address. */
  async #reserve(
    network: NetworkConfig,
    request: BridgeEndpointRequest,
  ): Promise<BridgeEndpointRequest> {
    const others = [...(this.#endpoints.get(network.id)?.values() ?? [])];
    const { address, ipv6Address } = allocateAddresses(network, others, request);
    const endpoint = { ...request, address, ipv6Address };
    const isFirst = this.#add(network.id, endpoint);
    if (!isFirst) return endpoint;
    try {
      await this.#createDevice(network);
      await this.#configure(network);
      return endpoint;
    } catch (error) {
      await this.#release(network, request.endpointId);
      throw error;
    }
  }

  async #wire(network: NetworkConfig, endpoint: BridgeEndpointRequest): Promise<void> {
    const { netns, ifname, linkLocal = [] } = endpoint;
    const create = () => this.#kernel.apply(HOST, [pairOp(network, endpoint)]);
    const needsIpv6 = hasIpv6(network) || linkLocal.some((address) => address.includes(':'));
    await (needsIpv6 ? createIpv6Device(this.#kernel, endpoint, create) : create());
    const configured = { ...endpointOf(network, endpoint), ifname };
    await this.#kernel.apply(netns, [
      ...configureOps(network, configured),
      ...addressOps(ifname, linkLocal),
    ]);
  }

  #add(networkId: string, endpoint: BridgeEndpointRequest): boolean {
    const endpoints = this.#endpoints.get(networkId) ?? new Map();
    endpoints.set(endpoint.endpointId, endpoint);
    this.#endpoints.set(networkId, endpoints);
    return endpoints.size === 1;
  }

  async #release(network: NetworkConfig, endpointId: string): Promise<void> {
    const endpoints = this.#endpoints.get(network.id);
    if (!endpoints?.delete(endpointId) || endpoints.size > 0) return;
    this.#endpoints.delete(network.id);
    await this.#kernel.deleteLinks(HOST, [deviceOf(network)]);
    await this.#firewall.removeBridge(deviceOf(network));
    await this.#dismissUnused(network.id);
  }

  async #dismissUnused(networkId: string): Promise<void> {
    if (!this.#endpoints.has(networkId)) await this.#networks.dismiss(networkId);
  }

  #removeVeth(endpointId: string): Promise<void> {
    return this.#kernel.deleteLinks(HOST, [hostVeth(endpointId)]);
  }

  async #createDevice(network: NetworkConfig): Promise<void> {
    const device = deviceOf(network);
    const ops = deviceOps(network);
    try {
      await this.#kernel.apply(HOST, ops);
    } catch (error) {
      if (!isKernelError(error, 'EEXIST')) throw error;
      // A device that an earlier life left behind, with nobody on it.
      await this.#kernel.deleteLinks(HOST, [device]);
      await this.#kernel.apply(HOST, ops);
    }
  }

  async #configure(network: NetworkConfig): Promise<void> {
    this.#kernel.setSysctls(HOST, deviceSysctls(network));
    await restore(this.#kernel, HOST, { ops: ipv6DeviceOps(network), sysctls: {} });
    const [{ subnet = '', ipv6 } = {}] = network.subnets;
    await this.#firewall.addBridge({
      device: deviceOf(network),
      ...(isOrdinal(subnet) ? {} : { subnet }),
      ...(ipv6 ? { ipv6: ipv6.subnet } : {}),
      internal: network.internal,
      masquerade: !isSwitchedOff(network.options, MASQUERADE_OPTION),
      snatAddress: {
        ip: sourceAddressOf(network.options, 4),
        ip6: sourceAddressOf(network.options, 6),
      },
    });
  }
}

function deviceOps(network: NetworkConfig): LinkOp[] {
  const device = deviceOf(network);
  const gateways = network.subnets.map(
    ({ subnet, gateway }) => `${ipOf(gateway)}/${prefixOf(subnet)}`,
  );
  return [
    { op: 'add-bridge', name: device, mac: macOf(ipOf(gateways[0] ?? '0.0.0.0')) },
    { op: 'set-link', name: device, mtu: mtuOf(network) },
    ...gateways
      .filter((address) => !isOrdinal(address))
      .map((address): LinkOp => ({ op: 'add-address', dev: device, address })),
  ];
}

/**
 * Once the family is switched on for the device. Answers to who asked `::1` for a published port come in
 * through the bridge, and the kernel takes none for that address from a device without a route to it.
 */
function ipv6DeviceOps(network: NetworkConfig): LinkOp[] {
  return network.subnets.flatMap(({ ipv6 }): LinkOp[] => {
    if (!ipv6) return [];
    const address = `${ipv6.gateway}/${ipv6.subnet.split('/')[1]}`;
    const dev = deviceOf(network);
    return [
      { op: 'add-address', dev, address },
      { op: 'set-route', to: '::1/128', dev, table: LOCAL_TABLE },
    ];
  });
}

function deviceSysctls(network: NetworkConfig): Record<string, string> {
  const device = deviceOf(network);
  return {
    [`net/ipv4/conf/${device}/forwarding`]: '1',
    [`net/ipv4/conf/${device}/route_localnet`]: '1',
    // Reverse path filtering must see the mark of `returnPathChain`.
    [`net/ipv4/conf/${device}/src_valid_mark`]: '1',
    ...(hasIpv6(network) ? ipv6Sysctls(device) : { [`net/ipv6/conf/${device}/disable_ipv6`]: '1' }),
  };
}

/** The host's end of the endpoint's pair of devices. */
function portOf(network: NetworkConfig, { endpointId, open = false }: BridgeEndpointRequest) {
  return {
    name: hostVeth(endpointId),
    master: deviceOf(network),
    mtu: mtuOf(network),
    isolated: isSwitchedOff(network.options, ICC_OPTION) && !open,
  };
}

function pairOp(network: NetworkConfig, endpoint: BridgeEndpointRequest): LinkOp {
  const { ifname, netns } = endpoint;
  const peer = { name: ifname, netns, mac: endpointOf(network, endpoint).mac };
  return { op: 'add-veth', ...portOf(network, endpoint), peer };
}

/** Inside the container's namespace. */
export function configureOps(
  network: Pick<NetworkConfig, 'subnets'>,
  { ifname, address, ipv6Address, mac }: Omit<BridgeEndpoint, 'gateway'> & { ifname: string },
): LinkOp[] {
  return [
    ...addressOps(ifname, addressesOf(network, address, ipv6Address)),
    { op: 'set-link', name: ifname, mac, up: true },
  ];
}

export function addressOps(dev: string, addresses: readonly string[]): LinkOp[] {
  return addresses.map((address) => ({ op: 'add-address', dev, address }));
}

/** The ways out of who is on a bridge, for packets of at most `mtu` bytes. */
export function defaultRouteOps(
  { subnets, gateway }: Pick<NetworkConfig, 'subnets'> & Pick<BridgeEndpoint, 'gateway'>,
  dev: string,
  mtu?: number,
): LinkOp[] {
  const size = mtu ? { mtu } : {};
  return [
    ...(gateway ? [{ op: 'set-route', to: '0.0.0.0/0', via: gateway, ...size } as const] : []),
    ...subnets.flatMap(({ ipv6 }): LinkOp[] =>
      ipv6 ? [{ op: 'set-route', to: '::/0', via: ipv6.gateway, dev, ...size }] : [],
    ),
  ];
}

function endpointOf(
  network: NetworkConfig,
  { address, ipv6Address, mac }: BridgeEndpointRequest,
): BridgeEndpoint {
  const ip = ipOf(address);
  const subnet = network.subnets.find((s) => contains(s.subnet, ip));
  const hasGateway = !network.internal && !isOrdinal(ip);
  return {
    address: `${ip}/${prefixOf(subnet?.subnet ?? '')}`,
    ...(ipv6Address ? { ipv6Address } : {}),
    mac: mac || macOf(ip),
    gateway: hasGateway ? ipOf(subnet?.gateway ?? '') : '',
  };
}

export function mtuOf(network: NetworkConfig): number {
  return Number(network.options[MTU_OPTION]) || DEFAULT_MTU;
}
