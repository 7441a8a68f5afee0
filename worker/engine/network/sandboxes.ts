import { mkdir, writeFile } from 'node:fs/promises';
import { hostname as systemHostname } from 'node:os';
import { join } from 'node:path';
import { deviceSettings } from '../../../common/docker/endpoint-options.ts';
import { isSwarmError, SwarmError } from '../../../common/errors.ts';
import { newHexId } from '../../../common/ids.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Logger } from '../../../common/logger.ts';
import type { Random } from '../../../common/random.ts';
import type {
  EndpointConfig,
  LocalNetwork,
  NetDriverApi,
  NetworkConfig,
  SandboxConfig,
  SandboxInfo,
  SandboxState,
} from '../../../netdriver/index.ts';
import { capabilities, capabilitiesIn } from '../../runtime/oci/capabilities.ts';
import type { ContainerEntry } from '../container/container.ts';
import { isLinkedTo, linkedHosts, parseLink } from '../container/links.ts';
import type { ContainerRecord, SwarmAttachment } from '../container/record.ts';
import { sharedNamespace, sharedWith } from '../container/shared-namespaces.ts';
import type { ContainerTable } from '../container/table.ts';
import type { EndpointSettings, HostConfig } from '../types.ts';
import { UndoStack } from '../undo.ts';
import {
  byPriority,
  checkAcceptsContainers,
  checkIpv6Ports,
  findNetwork,
  portBindings,
  sandboxMode,
  withDefaultAddress,
} from './plan.ts';
import type { SwarmAttachments } from './swarm-attachments.ts';

const SHORT_ID = 12;
/** Docker's: any user may bind low ports and ping in a network of one's own. */
export const UNPRIVILEGED_SYSCTLS = {
  'net.ipv4.ip_unprivileged_port_start': '0',
  'net.ipv4.ping_group_range': '0 2147483647',
};

export interface SandboxesComponents {
  readonly netdriver: NetDriverApi;
  readonly attachments: SwarmAttachments;
  readonly table: ContainerTable;
  readonly random: Random;
  readonly logger: Logger;
}

/** Wires containers to their networks, and keeps the files under /etc that follow from it. */
export class Sandboxes {
  readonly #netdriver: NetDriverApi;
  readonly #attachments: SwarmAttachments;
  readonly #table: ContainerTable;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #dir: string;

  constructor(components: SandboxesComponents, init: { dir: string }) {
    this.#netdriver = components.netdriver;
    this.#attachments = components.attachments;
    this.#table = components.table;
    this.#random = components.random;
    this.#logger = components.logger;
    this.#dir = init.dir;
  }

  hostnameOf(record: ContainerRecord): string {
    const { config, hostConfig, id } = this.#networkOwner(record);
    if (config.Hostname) return config.Hostname;
    return sandboxMode(hostConfig) === 'host' ? systemHostname() : id.slice(0, SHORT_ID);
  }

  /** Where the container's /etc/hostname, /etc/hosts and /etc/resolv.conf are. */
  filesDir(record: ContainerRecord): string {
    return join(this.#dir, this.#networkOwner(record).id);
  }

  /**
   * Makes the namespace with all its endpoints. When it fails nothing is left behind but addresses of
   * the swarm, which the next attempt finds in the record, or `release` gives back.
   */
  async open(entry: ContainerEntry): Promise<SandboxInfo> {
    const { record } = entry;
    const mode = sandboxMode(record.hostConfig);
    if (mode === 'joined') return this.#join(record);
    // First, since it may take its time: nothing has to be undone in the kernel when it fails.
    const endpoints = await this.#endpoints(entry);
    const undo = new UndoStack({ logger: this.#logger });
    try {
      undo.push(() => this.close(entry));
      const config = this.#config(record, mode);
      const networks = byPriority(endpoints);
      const ports = withDefaultAddress(config.ports, networks);
      checkIpv6Ports(ports, networks);
      const created = await this.#netdriver.createSandbox({ ...config, ports });
      for (const endpoint of endpoints) await this.#netdriver.connect(record.id, endpoint);
      const info = this.#netdriver.sandbox(record.id)?.info ?? created;
      await this.writeFiles(record, info);
      return info;
    } catch (error) {
      await undo.unwind();
      throw error;
    }
  }

  /** Idempotent. The container keeps its addresses of the swarm until `release`. */
  async close(entry: ContainerEntry): Promise<void> {
    await this.#netdriver.removeSandbox(entry.id);
  }

  /** The container does not run again by itself. */
  async release(entry: ContainerEntry): Promise<void> {
    await this.#attachments.release(entry);
  }

  /** Attaches a running container. */
  async connect(entry: ContainerEntry, network: string, settings: EndpointSettings): Promise<void> {
    const endpoint = await this.#endpoint(entry, network, settings);
    try {
      await this.#netdriver.connect(entry.id, endpoint);
      await this.refreshFiles(entry.record);
    } catch (error) {
      await this.#attachments.release(entry, endpoint.network.id);
      throw error;
    }
  }

  async disconnect(entry: ContainerEntry, networkId: string): Promise<void> {
    await this.#netdriver.disconnect(entry.id, networkId);
    await this.#attachments.release(entry, networkId);
    await this.refreshFiles(entry.record);
  }

  /** Puts another attachment in the place of one, with the same address if it is still free. */
  async reconnect(entry: ContainerEntry, lost: SwarmAttachment): Promise<void> {
    const { networkId, network, address } = lost;
    const settings = entry.record.networks[network] ?? {};
    const same = address ? { IPAMConfig: { ...settings.IPAMConfig, IPv4Address: address } } : {};
    const taking = this.#endpoint(entry, network, { ...settings, ...same });
    const endpoint = await taking.catch((error: unknown) => {
      // Somebody else has it by now.
      if (isSwarmError(error, 'SWM_TIMEOUT')) return this.#endpoint(entry, network, settings);
      throw error;
    });
    try {
      // It went already if the node left its swarm.
      const { endpoints = [] } = this.#netdriver.sandbox(entry.id) ?? {};
      const isThere = endpoints.some((one) => one.network.id === networkId);
      if (isThere) await this.#netdriver.disconnect(entry.id, networkId);
      await this.#netdriver.connect(entry.id, endpoint);
      await this.refreshFiles(entry.record);
    } catch (error) {
      await this.#attachments.restore(entry, lost);
      throw error;
    }
  }

  /** Others on its networks find it by its new name at once. Gives what the record is to keep, if it runs. */
  rename(id: string, name: string): SandboxState | undefined {
    this.#netdriver.rename(id, name);
    return this.#netdriver.sandbox(id);
  }

  async refreshFiles(record: ContainerRecord): Promise<void> {
    const info = this.#netdriver.sandbox(record.id)?.info;
    if (info) await this.writeFiles(record, info);
  }

  /** Those that are linked to a container are told where it is now. */
  async refreshLinksTo(id: string): Promise<void> {
    for (const { active, record } of this.#table.all()) {
      if (active && isLinkedTo(record, id)) await this.refreshFiles(record);
    }
  }

  /** Written in place: the container sees these very files. */
  async writeFiles(record: ContainerRecord, info: SandboxInfo): Promise<void> {
    const dir = this.filesDir(record);
    const links = linkedHosts(record, this.#table.recordOf);
    await mkdir(dir, { recursive: true, mode: 0o710 });
    await Promise.all([
      writeFile(join(dir, 'hostname'), `${this.hostnameOf(record)}\n`),
      writeFile(join(dir, 'hosts'), info.hosts + links),
      writeFile(join(dir, 'resolv.conf'), info.resolvConf),
    ]);
  }

  /** A network of this node by id, name or id prefix. */
  findLocal(network: string): LocalNetwork | undefined {
    return findNetwork(this.#netdriver.localNetworks(), network);
  }

  /** The namespace is another container's, which also has all that belongs to it. */
  #join(record: ContainerRecord): SandboxInfo {
    const netnsPath = sharedNamespace(record, 'NetworkMode', this.#table.recordOf);
    return { netnsPath, ports: [], resolvConf: '', hosts: '', endpoints: [] };
  }

  /** Whose network a container has. It answers for itself once the other one is removed. */
  #networkOwner(record: ContainerRecord): ContainerRecord {
    let owner = record;
    for (let next: ContainerRecord | undefined = record; next; ) {
      owner = next;
      next = this.#table.recordOf(sharedWith(owner.hostConfig.NetworkMode) ?? '');
    }
    return owner;
  }

  /** What the container is to be connected with, in the order of its interfaces. */
  async #endpoints(entry: ContainerEntry): Promise<EndpointConfig[]> {
    const { networks, taskEndpoints } = entry.record;
    const endpoints = [...taskEndpoints];
    for (const [network, settings] of Object.entries(networks)) {
      endpoints.push(await this.#endpoint(entry, network, settings));
    }
    const networkIds = endpoints.map(({ network }) => network.id);
    await this.#attachments.keepOnly(entry, networkIds);
    return endpoints;
  }

  async #endpoint(
    entry: ContainerEntry,
    network: string,
    settings: EndpointSettings,
  ): Promise<EndpointConfig> {
    const local = this.findLocal(network);
    checkAcceptsContainers(local);
    const aliases = aliasesOf(entry.record, settings, local);
    const addresses = wantedAddresses(settings);
    const endpointId = newHexId(this.#random);
    const { MacAddress: macAddress } = settings;
    const requested = {
      ...linksOn(settings, local),
      ...deviceSettings(settings.DriverOpts ?? {}),
      ...(settings.GwPriority ? { gatewayPriority: settings.GwPriority } : {}),
    };
    if (!local) {
      checkLimit(ENGINE_LIMITS.overlayAliases, 'Aliases', aliases.length - 1);
      if (macAddress) throw noMacAddress(network, macAddress);
      const endpoint = await this.#attachments.take(entry, { network, aliases, addresses });
      return { ...endpoint, endpointId, ...requested };
    }
    const own = macAddress ? { macAddress } : {};
    return { endpointId, network: local, addresses, aliases, ...own, ...requested };
  }

  #config(record: ContainerRecord, mode: SandboxConfig['mode']): SandboxConfig {
    const { config, hostConfig: host } = record;
    const own = Object.entries(host.Sysctls ?? {}).filter(([key]) => key.startsWith('net.'));
    return {
      containerId: record.id,
      containerName: record.name,
      hostname: this.hostnameOf(record),
      ...(config.Domainname ? { domainname: config.Domainname } : {}),
      mode,
      ports: mode === 'container' ? portBindings(config, host) : [],
      dns: {
        nameservers: host.Dns ?? [],
        search: host.DnsSearch ?? [],
        options: host.DnsOptions ?? [],
      },
      extraHosts: host.ExtraHosts ?? [],
      sysctls: mode === 'host' ? {} : { ...UNPRIVILEGED_SYSCTLS, ...Object.fromEntries(own) },
      configuresNetwork: mayConfigureNetwork(host),
      filesDir: this.filesDir(record),
    };
  }
}

function mayConfigureNetwork({ CapAdd, CapDrop, Privileged = false }: HostConfig): boolean {
  const available = capabilitiesIn(~0n);
  const init = { add: CapAdd ?? [], drop: CapDrop ?? [], privileged: Privileged, available };
  return capabilities(init).includes('CAP_NET_ADMIN');
}

/** On networks that users make, a container is also known by its short id. */
function aliasesOf(
  record: ContainerRecord,
  settings: EndpointSettings,
  local: NetworkConfig | undefined,
): string[] {
  const own = settings.Aliases ?? [];
  return local?.name === 'bridge' ? own : [...new Set([...own, record.id.slice(0, SHORT_ID)])];
}

function linksOn(
  { Links }: EndpointSettings,
  local: NetworkConfig | undefined,
): Pick<EndpointConfig, 'links'> {
  if (!Links?.length) return {};
  if (local?.name === 'bridge') {
    const message = 'links on the default bridge can only be set when the container is created';
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, {
      hint: 'On user-defined networks, containers resolve each other by name.',
    });
  }
  const links = Links.map(parseLink).map(({ alias, container }) => [alias, container]);
  return { links: Object.fromEntries(links) };
}

function noMacAddress(network: string, address: string): SwarmError {
  return new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `cannot use MAC address ${address} on network ${network}: custom MAC addresses are supported only on node-local networks`,
    {
      hint: 'On swarm-scoped networks the MAC address is derived from the IP address, which you can set with --ip.',
    },
  );
}

function wantedAddresses({ IPAMConfig }: EndpointSettings): string[] {
  return [IPAMConfig?.IPv4Address, IPAMConfig?.IPv6Address].flatMap((address) =>
    address ? [address] : [],
  );
}
