import type { Clock } from '../../common/async/clock.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { newHexId } from '../../common/base/ids.ts';
import type { Random } from '../../common/base/random.ts';
import { ICC_OPTION, MASQUERADE_OPTION } from '../../common/docker/networks/bridge-options.ts';
import {
  checkNetworkOptions,
  DEVICE_OPTION,
} from '../../common/docker/networks/network-options.ts';
import { ENGINE_LIMITS } from '../../common/limits/engine.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import * as is from '../../common/system/storage/shape.ts';
import { StoredFormat } from '../../common/system/storage/stored-format.ts';
import { hasIpv6, ipv4SubnetsOf } from '../base/dual-stack.ts';
import { bridgeDevice, DEFAULT_BRIDGE_DEVICE, GATEWAY_NETWORK } from '../base/names.ts';
import { localNetworkShape } from '../base/shapes.ts';
import { StateFile } from '../base/state-file.ts';
import type { LocalNetwork, LocalNetworkSpec, NetworkConfig, SubnetConfig } from '../base/types.ts';
import { HOST, type Kernel } from '../kernel/types.ts';
import { configNetwork, configured } from './config-networks.ts';
import { prefixesElsewhere } from './host-routes.ts';
import { SubnetAllocator } from './subnet-allocator.ts';

/** With its subnets decided. */
type StoredSpec = Omit<LocalNetworkSpec, 'subnets'> & { readonly subnets: readonly SubnetConfig[] };

export interface LocalNetworksFile {
  readonly networks: readonly LocalNetwork[];
}

export const LOCAL_NETWORKS_FORMAT = new StoredFormat({
  shape: is.object<LocalNetworksFile>({ networks: is.listOf(localNetworkShape) }),
});

/** Below the state directory of the driver. */
export const networksFile = (stateDir: string) =>
  new StateFile(`${stateDir}/local-networks.json`, LOCAL_NETWORKS_FORMAT);

interface Components {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly random: Random;
  readonly file: StateFile<LocalNetworksFile>;
  /** The file was saved by an earlier daemon. */
  readonly saved?: boolean;
  /** This host has IPv6. */
  readonly ipv6?: boolean;
}

const PREDEFINED = [
  { name: 'bridge', driver: 'bridge' },
  { name: 'host', driver: 'host' },
  { name: 'none', driver: 'null' },
] as const;

/**
 * The networks of this node alone, and its bridges for those of the swarm: what exists, on disk; not what
 * is attached to them.
 */
export class LocalNetworks {
  readonly #components: Components;
  readonly #networks = new Map<string, LocalNetwork>();
  readonly #subnets: SubnetAllocator;

  constructor(components: Components) {
    this.#components = components;
    this.#subnets = new SubnetAllocator({
      random: components.random,
      bridges: () => this.#bridges(),
      routesElsewhere: () => this.routesElsewhere(),
    });
  }

  /**
   * Loads them; throws SWM_DAMAGED when they are not what was saved. A subnet that was chosen for the user moves on when the host
   * has taken it since.
   */
  async start(inUse: ReadonlySet<string>): Promise<void> {
    const { file: stored, saved = false } = this.#components;
    const file = saved ? await stored.loadSaved() : await stored.load();
    for (const network of file?.networks ?? []) this.#networks.set(network.id, network);
    for (const name of ['bridge', GATEWAY_NETWORK]) {
      const network = this.find(name);
      if (network && !inUse.has(network.id) && this.#subnets.isTaken(network)) {
        this.#networks.set(network.id, { ...network, subnets: [this.#subnets.free(network.id)] });
      }
    }
    this.#followHost();
    for (const { name, driver } of PREDEFINED) {
      if (this.find(name)) continue;
      const subnets = driver === 'bridge' ? [this.#subnets.free()] : [];
      const options: Record<string, string> =
        driver === 'bridge' ? { [DEVICE_OPTION]: DEFAULT_BRIDGE_DEVICE } : {};
      this.#add({ name, driver, subnets, internal: false, attachable: false, options, labels: {} });
    }
    await this.#save();
  }

  list(): readonly LocalNetwork[] {
    return [...this.#networks.values()];
  }

  get(id: string): LocalNetwork | undefined {
    return this.#networks.get(id);
  }

  find(name: string): LocalNetwork | undefined {
    return this.list().find((network) => network.name === name && !network.ofSwarm);
  }

  async create(wanted: LocalNetworkSpec): Promise<LocalNetwork> {
    checkLimit(ENGINE_LIMITS.networkName, 'Name', wanted.name.length);
    checkLimit(ENGINE_LIMITS.networkSubnets, 'IPAM.Config', wanted.subnets.length);
    checkLimit(ENGINE_LIMITS.networkSize, 'network', JSON.stringify(wanted).length);
    this.#checkName(wanted.name);
    if (wanted.configOnly) return this.#keep(configNetwork(wanted));
    const asked = wanted.configFrom ? configured(wanted, this.find(wanted.configFrom)) : wanted;
    const { ipv6 = false } = this.#components;
    const spec = asked.name === GATEWAY_NETWORK ? { ...asked, ipv6 } : asked;
    this.#checkDriver(spec);
    const subnets = spec.driver === 'bridge' ? this.#subnets.complete(spec) : [];
    if (subnets.length > 1) {
      const message = "bridge driver doesn't support multiple subnets";
      throw new SwarmError('SWM_PERMISSION_DENIED', message);
    }
    return this.#keep({ ...spec, subnets });
  }

  /**
   * What of `network` is on this node: a bridge that the swarm defines gets here what it leaves open,
   * which then stays until `dismiss`.
   */
  async provide(network: NetworkConfig): Promise<NetworkConfig> {
    const known = this.#networks.get(network.id);
    if (known) return known;
    this.#checkDevice(network.options[DEVICE_OPTION]);
    const own: LocalNetwork = {
      ...network,
      subnets: network.driver === 'bridge' ? this.#subnets.complete(network) : [],
      createdAt: this.#components.clock.now(),
      ipamDriver: 'default',
      predefined: false,
      ofSwarm: true,
    };
    this.#networks.set(own.id, own);
    await this.#save();
    return own;
  }

  /** CIDR: what the host reaches by routes of its own, and not over bridges of ours. */
  routesElsewhere(routes = this.#components.kernel.routes(HOST)): string[] {
    return prefixesElsewhere(routes, new Set(this.list().map(deviceOf)));
  }

  /** Forgets a bridge of the swarm. Those of this node alone stay until they are removed. */
  async dismiss(id: string): Promise<void> {
    if (this.#networks.get(id)?.ofSwarm) await this.remove(id);
  }

  async remove(id: string): Promise<void> {
    const network = this.get(id);
    if (network?.configOnly && this.list().some((other) => other.configFrom === network.name)) {
      const message = `configuration network "${network.name}" is in use`;
      throw new SwarmError('SWM_PERMISSION_DENIED', message);
    }
    this.#networks.delete(id);
    await this.#save();
  }

  /** The bridge through which containers of overlays reach the outside; made when first needed. */
  async gateway(): Promise<LocalNetwork> {
    return (
      this.find(GATEWAY_NETWORK) ??
      this.create({
        name: GATEWAY_NETWORK,
        driver: 'bridge',
        subnets: [],
        internal: false,
        attachable: false,
        options: {
          [DEVICE_OPTION]: GATEWAY_NETWORK,
          [ICC_OPTION]: 'false',
          [MASQUERADE_OPTION]: 'true',
        },
        labels: {},
      })
    );
  }

  /** The gateway bridge has both families where the host has them, which may have changed. */
  #followHost(): void {
    const network = this.find(GATEWAY_NETWORK);
    const { ipv6 = false } = this.#components;
    if (!network || hasIpv6(network) === ipv6) return;
    const subnets = ipv4SubnetsOf(network).map((subnet) =>
      ipv6 ? { ...subnet, ipv6: this.#subnets.ipv6For(subnet) } : subnet,
    );
    this.#networks.set(network.id, { ...network, ipv6, subnets });
  }

  #checkName(name: string): void {
    if (PREDEFINED.some((network) => network.name === name)) {
      throw new SwarmError(
        'SWM_PERMISSION_DENIED',
        `operation is not permitted on predefined ${name} network`,
      );
    }
    if (this.find(name)) {
      throw new SwarmError('SWM_CONFLICT', `network with name ${name} already exists`);
    }
  }

  #checkDriver(spec: LocalNetworkSpec): void {
    if (spec.driver === 'host' || spec.driver === 'null') {
      throw new SwarmError(
        'SWM_PERMISSION_DENIED',
        `only one instance of "${spec.driver}" network is allowed`,
      );
    }
    if (spec.driver !== 'bridge') {
      throw new SwarmError(
        'SWM_INVALID_ARGUMENT',
        `a local network must use the bridge driver, not ${spec.driver}`,
      );
    }
    checkNetworkOptions(spec.options, spec);
    this.#checkDevice(spec.options[DEVICE_OPTION]);
  }

  #checkDevice(device: string | undefined): void {
    const other = this.#bridges().find((network) => device && deviceOf(network) === device);
    if (other) {
      throw new SwarmError(
        'SWM_CONFLICT',
        `the bridge name ${device} is already used by network ${other.name}`,
      );
    }
    // Of the gateway's device it is known who left it there; another one may be anybody's.
    if (device && device !== GATEWAY_NETWORK && this.#components.kernel.hasLink(HOST, device)) {
      throw new SwarmError('SWM_CONFLICT', `this host already has a device named ${device}`, {
        hint: 'Choose another bridge name, or omit the option.',
      });
    }
  }

  /** Those with a device and subnets; others may name some for networks to come. */
  #bridges(): LocalNetwork[] {
    return this.list().filter(({ driver }) => driver === 'bridge');
  }

  async #keep(spec: StoredSpec): Promise<LocalNetwork> {
    const network = this.#add(spec);
    await this.#save();
    return network;
  }

  #add(spec: StoredSpec): LocalNetwork {
    const network: LocalNetwork = {
      ...spec,
      id: newHexId(this.#components.random),
      ingress: false,
      createdAt: this.#components.clock.now(),
      ipamDriver: 'default',
      predefined: PREDEFINED.some(({ name }) => name === spec.name),
    };
    this.#networks.set(network.id, network);
    return network;
  }

  #save(): Promise<void> {
    return this.#components.file.save({ networks: this.list() });
  }
}

/** The bridge's device on the host. */
export function deviceOf(network: Pick<LocalNetwork, 'id' | 'options'>): string {
  return network.options[DEVICE_OPTION] || bridgeDevice(network.id);
}
