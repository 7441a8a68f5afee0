import type { AllowLists } from '../common/edge/allow-lists.ts';
import type { CanaryTask } from '../proto/gen/swarm/canary.ts';
import type { DataPath } from '../proto/gen/swarm/data_path.ts';
import type { GossipPeer, HeartbeatRequest } from '../proto/gen/swarm/dispatcher.ts';
import type { StackNames } from '../proto/gen/swarm/dns.ts';
import type { NetworkAttachment } from '../proto/gen/swarm/objects.ts';
import type { InterfaceAddress, PartialPort } from '../proto/gen/swarm/types.ts';
import type {
  DirectTrafficApi,
  EndpointConfig,
  EndpointInfo,
  GrantSource,
  LocalNetwork,
  LocalNetworkSpec,
  NetworkConfig,
  NetworkPaths,
  NetworkView,
  SandboxConfig,
  SandboxInfo,
  SandboxState,
  SwarmIdentity,
} from './base/types.ts';
import type { TracerApi } from './diagnostics/types.ts';
import type { Listener } from './kernel/types.ts';
import type { EntryProxy, WakeSignals } from './proxy/types.ts';

/**
 * All Linux networking on one node. Calls for one container are sequential; calls for different containers
 * may overlap. On failure, methods roll back and throw a SwarmError.
 */
export interface NetDriverApi {
  /** Restores the sandboxes of running containers and removes all other leftovers. */
  start(running: readonly SandboxState[]): Promise<void>;
  /** Leaves all sandboxes, rules and devices in place, so that containers keep working while the daemon is down. */
  stop(): Promise<void>;

  joinSwarm(identity: SwarmIdentity): Promise<void>;
  /** Removes ingress, overlays and gossip. Attached containers are disconnected. */
  leaveSwarm(): Promise<void>;
  /**
   * Called whenever the managers' cluster-wide data changes: the gossip peers, the public keys that verify
   * grants, and the secret keys from which those of encrypted networks derive. Keys have 32 bytes. `espKeys`
   * are never stored on disk, so they are absent when the node uses cached data while no manager is
   * reachable.
   */
  setPeers(
    peers: readonly GossipPeer[],
    grantKeys: readonly Uint8Array[],
    espKeys?: readonly Uint8Array[],
  ): void;
  /**
   * Sets the swarm's overlay UDP port. Overrides the port of `joinSwarm`, since a joining node does not know
   * it yet.
   */
  setDataPathPort(port: number): Promise<void>;
  /** Sets the swarm's VXLAN filter and encryption. Networks that are set up afterwards have them at once. */
  setDataPath(dataPath: DataPath | undefined): void;
  /** What each heartbeat reports of them. */
  dataPathCondition(): Pick<HeartbeatRequest, 'dataPathReport' | 'vxlanSenders'>;
  /** The host's addresses, except on bridges of containers. They change together with `hostRoutes`. */
  readonly hostAddresses: readonly string[];
  /** Distributed by the managers, see `NodeDescription`; empty if this kernel lacks IPsec. */
  readonly espNonce: Buffer;
  /** The WireGuard public key, distributed likewise; known once this node is in a swarm. */
  readonly wireguardKey: Buffer;
  /** Calls `listener` when there is a new nonce. */
  onEspNonce(listener: () => void): void;
  /** The host's route destinations (CIDR), reported to the managers. Excludes default routes and our bridges. */
  readonly hostRoutes: readonly string[];
  /** One public address for each of the host's interfaces and families; changes are reported with `hostRoutes`. */
  readonly publicAddresses: readonly InterfaceAddress[];
  /** Ingress ports that something else on the host has bound, as `8080/tcp`. */
  readonly portsInUse: readonly string[];
  /** Calls `listener` when `portsInUse` changes, or `hostRoutes` (at most every 10 seconds). */
  onHostChange(listener: () => void): void;
  /**
   * This node's own attachments: the load balancer's address on each overlay that the manager
   * allocated for it. The ingress network is present on the node while it is in the list.
   */
  setNodeAttachments(attachments: readonly NetworkAttachment[]): Promise<void>;

  /**
   * With `isPending`, what only a running container needs waits for `activate`: the fallback resolver and drift
   * detection. Containers that start together then share that work.
   */
  createSandbox(config: SandboxConfig, init?: { isPending?: boolean }): Promise<SandboxInfo>;
  /** Call before the container of a pending sandbox starts. Does nothing if it has no sandbox. */
  activate(containerId: string): void;
  /**
   * Attaches immediately, also to a running container. A network is created on the node with its first
   * endpoint.
   */
  connect(containerId: string, endpoint: EndpointConfig): Promise<EndpointInfo>;
  /** Replaces the grant of the task's endpoint with a newer one. */
  renewGrant(taskId: string, networkId: string, grant: string): void;
  /** Where `connect` finds a grant that was renewed before its endpoint existed. */
  readGrantsFrom(source: GrantSource): void;
  /** The declared names of all stacks with tasks on this node. Those tasks resolve their own stack first. */
  setStackNames(stacks: readonly StackNames[]): void;
  /** The tasks whose services have one replica. Until a task is ready, they resolve the service's names to themselves. */
  setSoleReplicas(taskIds: readonly string[]): void;
  /** Changes the container's DNS name. Does nothing if it has no sandbox. */
  rename(containerId: string, containerName: string): void;
  /** Changes the canary mark in gossip and DNS. Does nothing if the container has no sandbox. */
  setCanary(containerId: string, canary: CanaryTask | undefined): void;
  /** Changes the clients that the container's host ports admit. Does nothing if it has no sandbox. */
  setAllowLists(containerId: string, allowLists: AllowLists): Promise<void>;
  /** A network is removed from the node with its last endpoint. */
  disconnect(containerId: string, networkId: string): Promise<void>;
  /** The current state, for the container's record; undefined once removed. */
  sandbox(containerId: string): SandboxState | undefined;
  /** Idempotent. */
  removeSandbox(containerId: string): Promise<void>;
  /** Whether the container accepts external TCP connections on one of these ports. */
  listens(containerId: string, ports: readonly number[]): boolean;
  /** The container's listening sockets, without the embedded DNS server's. Undefined if unreadable. */
  listeners(containerId: string): readonly Listener[] | undefined;
  /** The lowest port that the container has bound on only some of its networks. */
  partialPort(containerId: string): PartialPort | undefined;
  /** An unconnected socket in the container's network namespace. The caller closes the descriptor. */
  openTcpSocket(containerId: string, family: 4 | 6): number;
  /** The same in `ingress_sbox`, from where the proxy reaches routed tasks. Throws while there is none. */
  openProxySocket(): number;
  /** A backup gets connections only while no other task accepts them, even after `enableService`. */
  setBackup(containerId: string, isBackup: boolean): void;
  /**
   * Starts sending service traffic to a running, healthy container. A `starting` container is in DNS, but
   * gets connections only while no other task accepts them.
   */
  enableService(containerId: string, how?: { starting: boolean }): Promise<void>;
  /**
   * Stops new connections to the container. Resolves when the other nodes have had time to converge, so that
   * the stop signal may be sent. A service's last known backend first waits up to 2 s for another.
   */
  disableService(containerId: string): Promise<void>;
  /** Follows `disableService`. Resolves when no proxy is connected to a routed port, or after `timeoutMs`. */
  drainRequests(containerId: string, timeoutMs: number): Promise<void>;
  /**
   * The requests in flight at a container: those of its routes, or also the connections to any of its
   * ports that await a response. 0 if that is unknown, as on the host's network.
   */
  openRequests(containerId: string, kind: 'routed' | 'all'): number;
  /** Whether another container has a connection to one of its ports, even an idle one. */
  hasPeers(containerId: string): boolean;

  createLocalNetwork(spec: LocalNetworkSpec): Promise<LocalNetwork>;
  /** Throws SWM_PERMISSION_DENIED for a predefined one and while endpoints are active. */
  removeLocalNetwork(id: string): Promise<void>;
  localNetworks(): readonly LocalNetwork[];
  /** The networks of the swarm that are present on this node now. */
  swarmNetworks(): readonly NetworkConfig[];
  inspect(networkId: string): NetworkView | undefined;
  /** Host network problems that only an administrator can fix. */
  warnings(): readonly string[];
  /** Whether the host's conntrack table is full. */
  isConntrackFull(): boolean;
  /** IDs of live nodes that do not answer over the ingress network. */
  unreachablePeers(): string[];
  /** Paths that drop underlay packets over `mtu` bytes, although this node has tried to adapt. */
  mtuBlackHoles(): { nodeId: string; mtu: number }[];
  /**
   * Probes the paths to other nodes. Undefined if the network (by default the ingress network) is not on this
   * node.
   */
  checkPaths(networkId?: string): Promise<NetworkPaths | undefined>;
  /** The packet tracer behind `network trace`. */
  readonly tracer: TracerApi;
  readonly proxy: EntryProxy;
  readonly wakes: WakeSignals;
  readonly directTraffic: DirectTrafficApi;
  /** Nodes as gossip sees them. */
  members(): readonly { nodeId: string; alive: boolean }[];
  /** Calls `listener` when gossip marks a node alive or down. */
  onMembers(listener: (nodeId: string, alive: boolean) => void): () => void;
}
