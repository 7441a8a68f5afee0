import { writeFile } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import { hostname as systemHostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { UndoStack } from '../../../common/async/undo.ts';
import { invalid, isSwarmError, type SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { deviceSettings } from '../../../common/docker/networks/endpoint-options.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Logger } from '../../../common/log/logger.ts';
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
import { linkLocalCidr } from '../record/link-local.ts';
import { isLinkedTo, linkedHosts, parseLink } from '../record/links.ts';
import {
  byPriority,
  checkAcceptsContainers,
  checkIpv6Ports,
  findNetwork,
  portBindings,
  sandboxMode,
  withDefaultAddress,
} from '../record/network-plan.ts';
import type { ContainerRecord, SwarmAttachment } from '../record/record.ts';
import { sharedNamespace, sharedWith } from '../record/shared-namespaces.ts';
import type { ContainerEntry } from '../state/container.ts';
import type { ContainerTable } from '../state/table.ts';
import type { EndpointSettings, HostConfig } from '../types.ts';
import type { SwarmAttachments } from './swarm-attachments.ts';

const SHORT_ID = 12;
/** Costs less CPU time than the function of node:fs/promises, which makes a FileHandle. */
const write = promisify(writeFile);
/** Docker's defaults: in a private network namespace, any user may bind low ports and ping. */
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

/** Connects containers to their networks and maintains the resulting files in /etc. */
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

  networkOwnerId(record: ContainerRecord): string {
    return this.#networkOwner(record).id;
  }

  /** The host directory of the container's /etc/hostname, /etc/hosts and /etc/resolv.conf. */
  filesDir(record: ContainerRecord): string {
    return join(this.#dir, this.#networkOwner(record).id);
  }

  /**
   * Creates the network namespace and its endpoints. A failure leaves only swarm addresses behind,
   * which the next attempt reuses from the record or `release` frees.
   */
  async open(entry: ContainerEntry): Promise<SandboxInfo> {
    const { record } = entry;
    const mode = sandboxMode(record.hostConfig);
    if (mode === 'joined') return this.#join(record);
    // This can be slow, so it goes first: a failure then needs no rollback in the kernel.
    const endpoints = await this.#endpoints(entry);
    const undo = new UndoStack({ logger: this.#logger });
    try {
      undo.push(() => this.close(entry));
      const config = this.#config(record, mode);
      const networks = byPriority(endpoints);
      const ports = withDefaultAddress(config.ports, networks);
      checkIpv6Ports(ports, networks);
      const created = await this.#netdriver.createSandbox(
        { ...config, ports },
        { isPending: true },
      );
      for (const endpoint of endpoints) await this.#netdriver.connect(record.id, endpoint);
      const info = this.#netdriver.sandbox(record.id)?.info ?? created;
      await this.writeFiles(record, info);
      return info;
    } catch (error) {
      await undo.unwind();
      throw error;
    }
  }

  /** Call after `open`, before the container's program starts. */
  activate(entry: ContainerEntry): void {
    this.#netdriver.activate(entry.id);
  }

  stateOf(entry: ContainerEntry): SandboxState | undefined {
    return this.#netdriver.sandbox(entry.id);
  }

  /** Idempotent. The container keeps its swarm addresses until `release`. */
  async close(entry: ContainerEntry): Promise<void> {
    await this.#netdriver.removeSandbox(entry.id);
  }

  /** Releases the swarm addresses of a container that will not restart automatically. */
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

  /** Replaces a lost attachment, keeping its address if that is still free. */
  async reconnect(entry: ContainerEntry, lost: SwarmAttachment): Promise<void> {
    const { networkId, network, address } = lost;
    const settings = entry.record.networks[network] ?? {};
    const same = address ? { IPAMConfig: { ...settings.IPAMConfig, IPv4Address: address } } : {};
    const taking = this.#endpoint(entry, network, { ...settings, ...same });
    const endpoint = await taking.catch((error: unknown) => {
      // The address has been allocated to another container.
      if (isSwarmError(error, 'SWM_TIMEOUT')) return this.#endpoint(entry, network, settings);
      throw error;
    });
    try {
      // The endpoint is already gone if the node left the swarm.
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

  /** Updates DNS to the new name immediately. Returns the sandbox state to store, if running. */
  rename(id: string, name: string): SandboxState | undefined {
    this.#netdriver.rename(id, name);
    return this.#netdriver.sandbox(id);
  }

  async refreshFiles(record: ContainerRecord): Promise<void> {
    const info = this.#netdriver.sandbox(record.id)?.info;
    if (info) await this.writeFiles(record, info);
  }

  /** Updates the containers that link to this one with its current address. */
  async refreshLinksTo(id: string): Promise<void> {
    for (const { active, record } of this.#table.all()) {
      if (active && isLinkedTo(record, id)) await this.refreshFiles(record);
    }
  }

  /** Writes in place, because these files are bind-mounted into the container. */
  async writeFiles(record: ContainerRecord, info: SandboxInfo): Promise<void> {
    const dir = this.filesDir(record);
    const links = linkedHosts(record, this.#table.recordOf);
    const inherited = sandboxMode(record.hostConfig) === 'host' ? await hostsOfHost() : '';
    const writeAll = () =>
      Promise.all([
        write(join(dir, 'hostname'), `${this.hostnameOf(record)}\n`),
        write(join(dir, 'hosts'), inherited + info.hosts + links),
        write(join(dir, 'resolv.conf'), info.resolvConf),
      ]);
    await writeAll().catch(async (error: unknown) => {
      if (errorCode(error) !== 'ENOENT') throw error;
      await mkdir(dir, { recursive: true, mode: 0o710 });
      await writeAll();
    });
  }

  /** Finds a node-local network by ID, name or ID prefix. */
  findLocal(network: string): LocalNetwork | undefined {
    return findNetwork(this.#netdriver.localNetworks(), network);
  }

  /** Joins the namespace of another container, which owns all its resources. */
  #join(record: ContainerRecord): SandboxInfo {
    const netnsPath = sharedNamespace(record, 'NetworkMode', this.#table.recordOf);
    return { netnsPath, ports: [], resolvConf: '', hosts: '', endpoints: [] };
  }

  /** The container that owns the network namespace; `record` itself if the owner was removed. */
  #networkOwner(record: ContainerRecord): ContainerRecord {
    let owner = record;
    for (let next: ContainerRecord | undefined = record; next; ) {
      owner = next;
      next = this.#table.recordOf(sharedWith(owner.hostConfig.NetworkMode) ?? '');
    }
    return owner;
  }

  /** The container's endpoints, in interface order. */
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
    return {
      endpointId,
      network: local,
      addresses,
      aliases,
      ...own,
      ...requested,
      ...linkLocalOf(settings),
    };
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
      configuresNetwork: record.peerConfiguresNetwork ?? mayConfigureNetwork(host),
      filesDir: this.filesDir(record),
      ...(record.canary && { canary: record.canary }),
      ...(record.allowLists && { allowLists: record.allowLists }),
    };
  }
}

async function hostsOfHost(): Promise<string> {
  const text = await readFile('/etc/hosts', 'utf8').catch(() => '127.0.0.1\tlocalhost\n');
  return text.endsWith('\n') ? text : `${text}\n`;
}

export function mayConfigureNetwork({ CapAdd, CapDrop, Privileged = false }: HostConfig): boolean {
  const available = capabilitiesIn(~0n);
  const init = { add: CapAdd ?? [], drop: CapDrop ?? [], privileged: Privileged, available };
  return capabilities(init).includes('CAP_NET_ADMIN');
}

/** On user-defined networks, a container's short ID is an alias too. */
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
    throw invalid(message, 'On user-defined networks, containers resolve each other by name.');
  }
  const links = Links.map(parseLink).map(({ alias, container }) => [alias, container]);
  return { links: Object.fromEntries(links) };
}

function noMacAddress(network: string, address: string): SwarmError {
  return invalid(
    `cannot use MAC address ${address} on network ${network}: custom MAC addresses are supported only on node-local networks`,
    'On swarm-scoped networks the MAC address is derived from the IP address, which you can set with --ip.',
  );
}

/** Skips invalid addresses: stored containers may predate the validation. */
function linkLocalOf({ IPAMConfig }: EndpointSettings): Pick<EndpointConfig, 'linkLocal'> {
  const addresses = (IPAMConfig?.LinkLocalIPs ?? []).flatMap((one) => linkLocalCidr(one) ?? []);
  return addresses.length > 0 ? { linkLocal: [...new Set(addresses)] } : {};
}

function wantedAddresses({ IPAMConfig }: EndpointSettings): string[] {
  return [IPAMConfig?.IPv4Address, IPAMConfig?.IPv6Address].flatMap((address) =>
    address ? [address] : [],
  );
}
