import { errorMessage, SwarmError } from '../common/base/errors.ts';
import { carriesIpv6 } from '../common/cluster/overlay-mtu.ts';
import type { AllowLists } from '../common/edge/allow-lists.ts';
import { isLoopback } from '../common/net/loopback.ts';
import type { CanaryTask } from '../proto/gen/swarm/canary.ts';
import type { DataPath } from '../proto/gen/swarm/data_path.ts';
import type { GossipPeer } from '../proto/gen/swarm/dispatcher.ts';
import type { StackNames } from '../proto/gen/swarm/dns.ts';
import type { NetworkAttachment } from '../proto/gen/swarm/objects.ts';
import type { InterfaceAddress, PartialPort } from '../proto/gen/swarm/types.ts';
import { meshNetwork, numberOf } from './base/dual-stack.ts';
import { newerGrant } from './base/newer-grant.ts';
import type {
  DirectTrafficApi,
  EndpointConfig,
  EndpointInfo,
  GrantSource,
  LocalNetwork,
  NetworkConfig,
  NetworkPaths,
  NetworkView,
  SandboxConfig,
  SandboxInfo,
  SandboxState,
  SwarmIdentity,
} from './base/types.ts';
import { compose, type NetDriverComponents, type NetDriverInit, type Parts } from './compose.ts';
import { localView, overlayView } from './description/inspect.ts';
import { ipv4Only, networkConfigOf } from './description/network-config.ts';
import { isHostConntrackFull } from './diagnostics/exhaustion.ts';
import { checkPaths } from './diagnostics/path-checks.ts';
import type { TracerApi } from './diagnostics/types.ts';
import { removeLeftovers } from './drift/leftovers.ts';
import { hostWarnings } from './host-warnings.ts';
import type { Listener } from './kernel/types.ts';
import { onDataPath } from './overlay/plan.ts';
import { atStage } from './overlay/tunnels.ts';
import type { EntryProxy, WakeSignals } from './proxy/types.ts';
import { RESOLVER_ADDRESS } from './resolver/resolv-conf.ts';
import { hasPeers, openRequests, requestsFinished } from './sandbox/drain.ts';
import { endpointsOf, networksIn } from './sandbox/endpoint-records.ts';
import { partialPortOf } from './sandbox/partial-port.ts';
import { Sandbox, type SandboxEndpoint } from './sandbox/sandbox.ts';
import type { NetDriverApi } from './types.ts';

const FIRST_LB_INDEX = 256;

/** The data plane of one node. */
export class NetDriver implements NetDriverApi {
  readonly #components: NetDriverComponents;
  readonly #parts: Parts;
  readonly #sandboxes = new Map<string, Sandbox>();
  readonly #lbIndexes = new Map<string, number>();
  #currentGrant: GrantSource = () => '';

  constructor(components: NetDriverComponents, init: NetDriverInit) {
    this.#components = components;
    this.#parts = compose(components, init, this.#sandboxes);
  }

  async start(running: readonly SandboxState[]): Promise<void> {
    const assigned = await this.#parts.attachmentsFile.load();
    this.#parts.dataPath.recall(assigned.mode);
    this.#parts.follower.start();
    await this.#parts.esp.start();
    this.#parts.wireguard.start();
    await this.#parts.wiring.start();
    await this.#parts.forwarding.start();
    this.#parts.firewall.hold();
    await this.#parts.proxy.adoptPorts();
    await this.#parts.networks.start(networksIn(running));
    for (const state of running) await this.#adopt(state);
    await this.#parts.overlays.adoptAttachments(assigned);
    await this.#parts.resolvers.takeOver();
    await this.#followIngress();
    await this.#parts.wiring.finishAdoption();
    await this.#parts.firewall.release();
    const inUse = [...this.#sandboxes.values()].map((sandbox) => sandbox.netns);
    await removeLeftovers(
      { kernel: this.#components.kernel, ...this.#parts },
      new Set([...inUse, ...this.#parts.overlays.netnsInUse()]),
    );
    await this.#parts.tracer.removeLeftovers();
    await this.#parts.firewallWatch.start();
    this.#parts.routeReport.follow();
    await this.#parts.pathRoutes.start();
    await this.#parts.pathWatch.start();
    await this.#parts.peerWatch.start();
    await this.#parts.encryptionWatch.start();
    await this.#parts.deviceWatch.start();
    await this.#parts.dataPath.start();
    await this.#parts.proxy.start();
  }

  async stop(): Promise<void> {
    await this.#parts.proxy.stop();
    await this.#parts.dataPath.stop();
    this.#parts.follower.stop();
    await this.#parts.firewallWatch.stop();
    await this.#parts.deviceWatch.stop();
    this.#parts.routeReport.stop();
    await this.#parts.pathWatch.stop();
    await this.#parts.peerWatch.stop();
    await this.#parts.encryptionWatch.stop();
    await this.#parts.overlays.stop();
    await this.#parts.esp.stop();
    await this.#parts.wireguard.stop();
    await this.#parts.resolvers.handOver();
    this.#parts.ports.stop();
    this.#parts.gate.stop();
    await this.#parts.firewall.stop();
    await this.#parts.forwarding.saved;
    if (this.#parts.overlays.identity) await this.#components.gossip.stop({ leave: false });
  }

  async joinSwarm(identity: SwarmIdentity): Promise<void> {
    this.#parts.follower.forget();
    // From an earlier start of this membership: what is attached here stays attached.
    await this.#components.gossip.stop({ leave: false });
    this.#parts.records.selfId = identity.nodeId;
    await this.#components.gossip.start(identity);
    await this.#parts.overlays.join(identity);
    this.#parts.deviceWatch.trigger();
    for (const sandbox of this.#sandboxes.values()) this.#parts.announcer.announceAll(sandbox);
  }

  async leaveSwarm(): Promise<void> {
    await this.#parts.proxy.clear();
    for (const sandbox of this.#sandboxes.values()) {
      for (const { config } of [...sandbox.endpoints.values()]) {
        const { driver, id } = config.network;
        const isOfSwarm = driver === 'overlay' || this.#parts.networks.get(id)?.ofSwarm;
        if (isOfSwarm) await this.disconnect(sandbox.id, id);
      }
    }
    await this.#parts.attachmentsFile.save({
      attachments: [],
      dataPathPort: undefined,
      mode: undefined,
    });
    await this.#parts.overlays.leave();
    await this.#parts.dataPath.leave();
    await this.#parts.pathRoutes.clear();
    await this.#components.gossip.stop({ leave: true });
    this.#lbIndexes.clear();
  }

  get espNonce(): Buffer {
    return this.#parts.esp.nonce;
  }

  get wireguardKey(): Buffer {
    return this.#parts.wireguard.key;
  }

  onEspNonce(listener: () => void): void {
    this.#parts.esp.onNonce(listener);
  }

  get hostRoutes(): readonly string[] {
    return this.#parts.routeReport.routes;
  }

  get hostAddresses(): readonly string[] {
    return this.#parts.routeReport.addresses;
  }

  get publicAddresses(): readonly InterfaceAddress[] {
    return this.#parts.routeReport.publicAddresses;
  }

  get portsInUse(): readonly string[] {
    return this.#parts.gate.portsInUse;
  }

  onHostChange(listener: () => void): void {
    this.#parts.routeReport.onChange(listener);
    this.#parts.gate.onPortsInUse(listener);
  }

  /** Resolves when encrypted networks have the keys. */
  async setPeers(
    peers: readonly GossipPeer[],
    grantKeys: readonly Uint8Array[],
    espKeys?: readonly Uint8Array[],
  ): Promise<void> {
    const { esp, filter, follower, overlays, records, wireguard } = this.#parts;
    filter.learn(peers);
    const changed = records.trust(peers, grantKeys);
    this.#components.gossip.setPeers(peers, { isRemembered: !espKeys });
    for (const { network } of changed ? overlays.list() : []) {
      follower.follow(network.id, changed === 'keys' ? undefined : []);
    }
    const told = { members: peers, keys: espKeys ?? [] };
    await Promise.all([esp.learn(told), wireguard.learn(peers), filter.written().catch(() => {})]);
  }

  async setDataPathPort(dataPathPort: number): Promise<void> {
    // In this order: after a crash in between, the devices are moved once more.
    const isNews = await this.#parts.overlays.movePort(dataPathPort);
    if (isNews) await this.#parts.attachmentsFile.save({ dataPathPort });
  }

  setDataPath(dataPath: DataPath | undefined): void {
    this.#parts.dataPath.set(dataPath);
  }

  dataPathCondition(): ReturnType<NetDriverApi['dataPathCondition']> {
    const { dataPath, filter } = this.#parts;
    const ips = filter.senders;
    return {
      ...(dataPath.report && { dataPathReport: dataPath.report }),
      ...(ips.length > 0 && { vxlanSenders: { ips } }),
    };
  }

  async setNodeAttachments(attachments: readonly NetworkAttachment[]): Promise<void> {
    const converted = attachments.flatMap(({ network, addresses, grant }) => {
      const config = network && networkConfigOf(network);
      const address = config && numberOf(config, addresses);
      if (!address) return [];
      const held = this.#parts.overlays.attachment(network.id);
      const fresh = Buffer.from(grant).toString('base64');
      return [
        {
          network: this.#onThisNode(config),
          address,
          grant: held?.address === address ? newerGrant(held.grant, fresh) : fresh,
        },
      ];
    });
    await this.#parts.attachmentsFile.save({ attachments: converted });
    await this.#parts.overlays.setAttachments(converted).finally(() => this.#followIngress());
  }

  async #followIngress(): Promise<void> {
    if ((this.#parts.overlays.ingress?.network.subnets.length ?? 0) < 2) return;
    for (const sandbox of [...this.#sandboxes.values()].filter(({ ingress }) => ingress)) {
      await this.#parts.wiring.followIngress(sandbox).catch((error) => {
        const fields = { containerId: sandbox.id, error: errorMessage(error) };
        this.#components.logger.error(fields, 'cannot route the added ingress subnets');
      });
    }
  }

  async createSandbox(config: SandboxConfig, { isPending = false } = {}): Promise<SandboxInfo> {
    const { containerId, containerName, mode } = config;
    if (this.#sandboxes.has(containerId)) {
      throw new SwarmError('SWM_CONFLICT', `container ${containerId} already has a sandbox`);
    }
    const isHostDnsOnLoopback = this.#parts.hostResolvConf.isLoopbackOnly;
    const sandbox = new Sandbox(config, { isHostDnsOnLoopback });
    sandbox.isPending = isPending;
    this.#sandboxes.set(containerId, sandbox);
    try {
      if (mode === 'container') {
        const owner = `container ${containerName} (${containerId.slice(0, 12)})`;
        sandbox.ports = await this.#parts.ports.reserve(containerId, owner, config.ports, {
          allowLists: config.allowLists,
        });
      }
      await this.#parts.wiring.create(sandbox);
    } catch (error) {
      this.#sandboxes.delete(containerId);
      await this.#parts.ports.release(containerId);
      throw error;
    }
    return this.#stateOf(sandbox).info;
  }

  activate(containerId: string): void {
    const sandbox = this.#sandboxes.get(containerId);
    if (!sandbox) return;
    sandbox.isPending = false;
    if (sandbox.resolver) this.#components.fallbackResolver?.containerStarts();
  }

  async connect(containerId: string, config: EndpointConfig): Promise<EndpointInfo> {
    const sandbox = this.#require(containerId);
    const { encryptionStage } = this.#parts.overlays;
    const endpoint = await this.#parts.wiring.connect(sandbox, this.#asHere(ipv4Only(config)));
    // A new overlay may have another stage by now.
    const isStale = encryptionStage !== this.#parts.overlays.encryptionStage;
    if (isStale) await this.#parts.wiring.followStage(sandbox);
    const { network, taskId = '' } = config;
    if (network.ingress) await this.#parts.wiring.followIngress(sandbox);
    this.#parts.names.assign(sandbox);
    this.#parts.names.invalidate(network.id, { isPending: sandbox.isPending });
    // The grant in `config` may have been renewed since it was read, even during the wiring.
    this.#parts.announcer.announce(sandbox, sandbox.endpoints.get(network.id) ?? endpoint);
    this.#parts.announcer.renewGrant(sandbox, network.id, this.#currentGrant(taskId, network.id));
    this.#parts.announcer.announceEgress(sandbox);
    return sandbox.endpointInfo(endpoint);
  }

  async disconnect(containerId: string, networkId: string): Promise<void> {
    const sandbox = this.#require(containerId);
    const endpoint = sandbox.endpoints.get(networkId);
    if (!endpoint) {
      throw new SwarmError(
        'SWM_NOT_FOUND',
        `container ${containerId} is not connected to network ${networkId}`,
      );
    }
    await this.#parts.wiring.disconnect(sandbox, endpoint);
    this.#parts.announcer.announceEgress(sandbox);
  }

  renewGrant(taskId: string, networkId: string, grant: string): void {
    for (const sandbox of this.#sandboxes.values()) {
      if (sandbox.endpoints.get(networkId)?.config.taskId !== taskId) continue;
      this.#parts.announcer.renewGrant(sandbox, networkId, grant);
    }
  }

  readGrantsFrom(source: GrantSource): void {
    this.#currentGrant = source;
  }

  setStackNames(stacks: readonly StackNames[]): void {
    this.#parts.names.setStacks(stacks);
  }

  setSoleReplicas(taskIds: readonly string[]): void {
    this.#parts.names.setSoleReplicas(taskIds);
  }

  rename(containerId: string, containerName: string): void {
    this.#reconfigure(containerId, { containerName });
  }

  setCanary(containerId: string, canary: CanaryTask | undefined): void {
    this.#reconfigure(containerId, { canary });
  }

  async setAllowLists(containerId: string, allowLists: AllowLists): Promise<void> {
    const sandbox = this.#sandboxes.get(containerId);
    if (!sandbox) return;
    sandbox.config = { ...sandbox.config, allowLists };
    await this.#parts.ports.setAllowLists(containerId, allowLists);
  }

  #reconfigure(containerId: string, change: Partial<SandboxConfig>): void {
    const sandbox = this.#sandboxes.get(containerId);
    if (!sandbox) return;
    sandbox.config = { ...sandbox.config, ...change };
    for (const endpoint of sandbox.endpoints.values()) {
      this.#parts.names.invalidate(endpoint.config.network.id);
      this.#parts.announcer.update(sandbox, endpoint);
    }
  }

  sandbox(containerId: string): SandboxState | undefined {
    const sandbox = this.#sandboxes.get(containerId);
    return sandbox && this.#stateOf(sandbox);
  }

  async removeSandbox(containerId: string): Promise<void> {
    const sandbox = this.#sandboxes.get(containerId);
    if (!sandbox) return;
    this.#sandboxes.delete(containerId);
    await this.#parts.wiring.remove(sandbox);
  }

  listens(containerId: string, ports: readonly number[]): boolean {
    const { netns } = this.#require(containerId);
    const isOpen = ({ address, port, protocol }: Listener) =>
      protocol === 'tcp' && ports.includes(port) && !isLoopback(address);
    return this.#components.kernel.listeners(netns).some(isOpen);
  }

  listeners(containerId: string): readonly Listener[] | undefined {
    try {
      const sockets = this.#components.kernel.listeners(this.#require(containerId).netns);
      return sockets.filter(({ address }) => address !== RESOLVER_ADDRESS);
    } catch {
      return undefined; // The container has exited, and its namespace is gone.
    }
  }

  partialPort(containerId: string): PartialPort | undefined {
    const sockets = this.listeners(containerId);
    return sockets && partialPortOf(this.#require(containerId), sockets);
  }

  openTcpSocket(containerId: string, family: 4 | 6): number {
    const init = { protocol: 'tcp', address: family === 6 ? '::' : '0.0.0.0', port: 0 } as const;
    return this.#components.kernel.openSocket(this.#require(containerId).netns, init).fd;
  }

  openProxySocket(): number {
    const netns = this.#parts.overlays.ingress?.balancer?.sandbox.netns;
    if (!netns) throw new SwarmError('SWM_UNAVAILABLE', 'the node has no ingress network');
    const init = { protocol: 'tcp', address: '0.0.0.0', port: 0 } as const;
    return this.#components.kernel.openSocket(netns, init).fd;
  }

  setBackup(containerId: string, isBackup: boolean): void {
    const sandbox = this.#sandboxes.get(containerId);
    if (!sandbox || sandbox.isBackup === isBackup) return;
    sandbox.isBackup = isBackup;
    if (sandbox.serviceEnabled && !sandbox.serviceStarting)
      this.#parts.announcer.announceAll(sandbox);
  }

  async enableService(containerId: string, { starting = false } = {}): Promise<void> {
    const sandbox = this.#require(containerId);
    this.#parts.announcer.enableService(sandbox, { starting });
  }

  async disableService(containerId: string): Promise<void> {
    await this.#parts.announcer.disableService(this.#require(containerId));
  }

  async drainRequests(containerId: string, timeoutMs: number): Promise<void> {
    const sandbox = this.#sandboxes.get(containerId);
    if (sandbox) await requestsFinished(this.#components, sandbox, timeoutMs);
  }

  openRequests(containerId: string, kind: 'routed' | 'all'): number {
    const { kernel } = this.#components;
    return this.#readSockets(containerId, (sandbox) => openRequests(kernel, sandbox, kind)) ?? 0;
  }

  hasPeers(containerId: string): boolean {
    const { kernel } = this.#components;
    return this.#readSockets(containerId, (sandbox) => hasPeers(kernel, sandbox)) ?? false;
  }

  #readSockets<T>(containerId: string, read: (sandbox: Sandbox) => T): T | undefined {
    const sandbox = this.#sandboxes.get(containerId);
    if (!sandbox || sandbox.config.mode === 'host') return undefined;
    try {
      return read(sandbox);
    } catch {
      return undefined; // The container has exited, and its namespace is gone.
    }
  }

  createLocalNetwork(
    spec: Parameters<NetDriverApi['createLocalNetwork']>[0],
  ): Promise<LocalNetwork> {
    return this.#parts.networks.create(spec);
  }

  removeLocalNetwork(id: string): Promise<void> {
    return this.#parts.bridges.removeNetwork(id);
  }

  localNetworks(): readonly LocalNetwork[] {
    return this.#parts.networks.list().filter(({ ofSwarm }) => !ofSwarm);
  }

  swarmNetworks(): readonly NetworkConfig[] {
    const { networks, overlays } = this.#parts;
    const bridges = networks.list().filter(({ ofSwarm }) => ofSwarm);
    return [...overlays.list().map(({ network }) => network), ...bridges];
  }

  inspect(networkId: string): NetworkView | undefined {
    const local = this.#parts.networks.get(networkId);
    if (local) return localView(local, this.#sandboxes.values());
    const overlay = this.#parts.overlays.get(networkId);
    if (!overlay) return undefined;
    const peers = this.#components.gossip.networkPeers(networkId);
    const hosts = this.#parts.records.peers(networkId).map((row) => [row.owner, row.vtep] as const);
    return overlayView(overlay, this.#sandboxes.values(), {
      peers: peers.map(({ nodeId, ip }) => ({ name: nodeId.slice(0, 12), ip })),
      rows: this.#parts.records.endpoints(networkId),
      hosts: new Map(hosts),
      lbIndex: (serviceId) => this.#lbIndex(`${networkId} ${serviceId}`),
    });
  }

  warnings(): readonly string[] {
    return hostWarnings({ ...this.#components, ...this.#parts }, this.#sandboxes.values());
  }

  isConntrackFull(): boolean {
    return isHostConntrackFull(this.#components.kernel);
  }

  unreachablePeers(): string[] {
    return this.#parts.peerWatch.unreachable();
  }

  mtuBlackHoles(): { nodeId: string; mtu: number }[] {
    return this.#parts.pathWatch.blackHoles();
  }

  checkPaths(networkId?: string): Promise<NetworkPaths | undefined> {
    return checkPaths({ ...this.#components, ...this.#parts }, networkId);
  }

  get proxy(): EntryProxy {
    return this.#parts.proxy;
  }

  get wakes(): WakeSignals {
    return this.#parts.wakes;
  }

  get directTraffic(): DirectTrafficApi {
    return this.#parts.directTraffic;
  }

  get tracer(): TracerApi {
    return this.#parts.tracer;
  }

  members(): readonly { nodeId: string; alive: boolean }[] {
    return this.#components.gossip.members();
  }

  onMembers(listener: (nodeId: string, alive: boolean) => void): () => void {
    return this.#components.gossip.onMembers(listener);
  }

  async #adopt(state: SandboxState): Promise<void> {
    const isHostDnsOnLoopback = this.#parts.hostResolvConf.isLoopbackOnly;
    const sandbox = Sandbox.restored(state, { isHostDnsOnLoopback });
    const { containerId, containerName } = state.config;
    this.#sandboxes.set(containerId, sandbox);
    try {
      const owner = `container ${containerName} (${containerId.slice(0, 12)})`;
      sandbox.ports = await this.#parts.ports.reserve(containerId, owner, state.info.ports, {
        isAdopted: true,
        allowLists: state.config.allowLists,
      });
      const hasLink = (ifname: string) => this.#components.kernel.hasLink(sandbox.netns, ifname);
      const endpoints = endpointsOf(state, hasLink);
      // Who configures its network keeps what it was given by an earlier version.
      const follow = (endpoint: SandboxEndpoint) =>
        sandbox.config.configuresNetwork
          ? endpoint
          : { ...endpoint, config: this.#asHere(endpoint.config) };
      await this.#parts.wiring.adopt(sandbox, endpoints.map(follow));
    } catch (error) {
      this.#components.logger.error(
        { containerId, error: errorMessage(error) },
        'cannot restore the network sandbox of a running container',
      );
    }
  }

  #asHere(config: EndpointConfig): EndpointConfig {
    const network = atStage(this.#onThisNode(config.network), this.#parts.overlays.encryptionStage);
    return {
      ...config,
      network: meshNetwork(network, this.#parts.ipv6 && carriesIpv6(network)),
    };
  }

  /** Before this node is in its swarm again, a network is as it was. */
  #onThisNode(network: NetworkConfig): NetworkConfig {
    const { identity } = this.#parts.overlays;
    return identity ? onDataPath(network, identity.dataPathAddr) : network;
  }

  #stateOf(sandbox: Sandbox): SandboxState {
    const path = this.#components.kernel.netnsPath(sandbox.netns);
    const isOnHost = sandbox.config.mode === 'host';
    const host = isOnHost
      ? this.#parts.hostResolvConf.read()
      : this.#parts.hostResolvConf.readForContainers();
    return sandbox.state(host, path);
  }

  #require(containerId: string): Sandbox {
    const sandbox = this.#sandboxes.get(containerId);
    if (sandbox) return sandbox;
    throw new SwarmError('SWM_NOT_FOUND', `container ${containerId} has no network sandbox`);
  }

  #lbIndex(key: string): number {
    const known = this.#lbIndexes.get(key) ?? FIRST_LB_INDEX + this.#lbIndexes.size;
    this.#lbIndexes.set(key, known);
    return known;
  }
}
