import type { DeviceSettings } from '../common/docker/endpoint-options.ts';
import type { AllowLists } from '../common/net/allow-lists.ts';
import type { CanaryTask } from '../proto/gen/swarm/canary.ts';
import type { DataPath, EncryptionStage } from '../proto/gen/swarm/data_path.ts';
import type { GossipPeer, HeartbeatRequest } from '../proto/gen/swarm/dispatcher.ts';
import type { StackNames } from '../proto/gen/swarm/dns.ts';
import type { GossipPort, RoutedPort } from '../proto/gen/swarm/gossip.ts';
import type { NetworkAttachment } from '../proto/gen/swarm/objects.ts';
import type { InterfaceAddress } from '../proto/gen/swarm/types.ts';
import type { NetworkDriverName, NodePair, PortBinding, TracedNetwork } from './base/types.ts';
import type { TracerApi } from './diagnostics/types.ts';
import type { Listener } from './kernel/types.ts';
import type { EntryProxy, WakeSignals } from './proxy/types.ts';

export type { NetworkDriverName, NodePair, PortBinding, TracedNetwork };

export interface SubnetConfig {
  /** CIDR. */
  readonly subnet: string;
  readonly gateway: string;
  /** VXLAN network identifier; overlay only. */
  readonly vni?: number;
  /**
   * The IPv6 subnet of the same endpoints, whose IPv6 addresses by default derive from their IPv4 ones. On an IPv6-only
   * network, `subnet` only numbers them (see `ordinalsOf`) and is never shown.
   */
  readonly ipv6?: Pick<SubnetConfig, 'subnet' | 'gateway' | 'range' | 'reserved'>;
  /** The CIDR within `subnet` to allocate from; bridge only. */
  readonly range?: string;
  /** Auxiliary addresses by name, never allocated to containers; bridge only. */
  readonly reserved?: Readonly<Record<string, string>>;
}

/** The network settings that a node needs to connect an endpoint. */
export interface NetworkConfig {
  readonly id: string;
  readonly name: string;
  readonly driver: NetworkDriverName;
  readonly subnets: readonly SubnetConfig[];
  readonly internal: boolean;
  readonly ingress: boolean;
  readonly attachable: boolean;
  readonly options: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  /** Overlay only: the underlay is IPv6. */
  readonly isOverIpv6?: boolean;
  /** That of the swarm, on an overlay without an encryption of its own. Absent for `OFF`. */
  readonly encryptionStage?: EncryptionStage;
}

/** A node-local network (drivers bridge, host, null). */
export interface LocalNetwork extends NetworkConfig {
  readonly createdAt: number; // milliseconds since the epoch
  readonly ipamDriver: string;
  /** Only displayed: the default IPAM driver has no options. */
  readonly ipamOptions?: Readonly<Record<string, string>>;
  readonly predefined: boolean;
  /** A swarm-scoped bridge network, present on a node while it has an endpoint there. */
  readonly ofSwarm?: boolean;
  /** Created with IPv6 enabled; networks that use it as `configFrom` inherit that. */
  readonly ipv6?: boolean;
  /** The network is IPv6-only. */
  readonly ipv4Disabled?: boolean;
  /** A configuration network: other networks use its settings, and it has no containers. */
  readonly configOnly?: boolean;
  /** The name of its configuration network. */
  readonly configFrom?: string;
}

/** The service that an endpoint belongs to; absent for standalone containers. */
export interface EndpointService {
  readonly id: string;
  readonly name: string;
  /** The VIP, without prefix length; '' in dnsrr mode. */
  readonly virtualIp: string;
  readonly aliases: readonly string[];
  /** On the ingress network only. */
  readonly ingressPorts: readonly GossipPort[];
  /** Likewise; absent without routes. */
  readonly routedPorts?: readonly RoutedPort[];
}

export interface EndpointConfig extends DeviceSettings {
  /** 64 hexadecimal digits, chosen by the caller. */
  readonly endpointId: string;
  readonly network: NetworkConfig;
  /** CIDR. Overlay: allocated by the manager. Bridge: as requested, or empty to allocate one. */
  readonly addresses: readonly string[];
  /** Bridge only: the IPv6 address, if it is not the one paired with the IPv4 address. */
  readonly ipv6Address?: string;
  /** Bridge only: additional link-local addresses (CIDR). */
  readonly linkLocal?: readonly string[];
  /** Bridge only: on an overlay it derives from the IP address. */
  readonly macAddress?: string;
  /** The endpoint with the highest priority provides the default gateway. Defaults to 0. */
  readonly gatewayPriority?: number;
  /** DNS aliases of this container on this network. */
  readonly aliases: readonly string[];
  /** Aliases that only this container sees, mapped to the names of other containers on this network. */
  readonly links?: Readonly<Record<string, string>>;
  readonly service?: EndpointService;
  readonly taskId?: string;
  /** Overlay only: the manager's SignedGrant in base64. Other nodes reject an endpoint without one. */
  readonly grant?: string;
}

export interface SandboxConfig {
  /** The container's id, 64 hexadecimal digits. */
  readonly containerId: string;
  readonly containerName: string;
  readonly hostname: string;
  /** The domain part of the FQDN, unless `hostname` includes it. */
  readonly domainname?: string;
  readonly mode: 'container' | 'host' | 'none';
  /** Published on this host: through the bridge network, or through swarm_gwbridge on overlays. */
  readonly ports: readonly PortBinding[];
  readonly dns: {
    readonly nameservers: readonly string[];
    readonly search: readonly string[];
    readonly options: readonly string[];
  };
  /** "name:IP" lines of --add-host. */
  readonly extraHosts: readonly string[];
  readonly sysctls: Readonly<Record<string, string>>;
  /** The container has CAP_NET_ADMIN, so changes in its namespace are not reconciled. */
  readonly configuresNetwork?: boolean;
  /** The directory of its /etc/hosts and /etc/resolv.conf, which the container may modify. */
  readonly filesDir?: string;
  readonly canary?: CanaryTask | undefined;
  readonly allowLists?: AllowLists;
}

export interface EndpointInfo {
  readonly endpointId: string;
  readonly networkId: string;
  readonly networkName: string;
  /** eth0, eth1, … inside the sandbox. */
  readonly ifname: string;
  readonly macAddress: string;
  /** CIDR. */
  readonly addresses: readonly string[];
  /** '' without one. */
  readonly gateway: string;
  /** Absent without one. */
  readonly ipv6Gateway?: string;
  readonly aliases: readonly string[];
  readonly dnsNames: readonly string[];
}

/** Input for the OCI spec and the container's files; `netnsPath` is '' for the host's namespace. */
export interface SandboxInfo {
  readonly netnsPath: string;
  /** The effective bindings, with host ports filled in. */
  readonly ports: readonly PortBinding[];
  readonly resolvConf: string;
  /** In host mode, only the lines to append to the host's /etc/hosts. */
  readonly hosts: string;
  readonly endpoints: readonly EndpointInfo[];
}

/** The state needed to restore a running container's sandbox after a daemon restart. */
export interface SandboxState {
  readonly config: SandboxConfig;
  readonly endpoints: readonly EndpointConfig[];
  readonly info: SandboxInfo;
  /** The container was part of its services' load balancing. */
  readonly serviceEnabled: boolean;
}

/** `network inspect` of a network that is present on this node. */
export interface NetworkView {
  readonly config: NetworkConfig;
  readonly containers: Readonly<
    Record<
      string,
      {
        name: string;
        endpointId: string;
        macAddress: string;
        /** CIDR; this and `ipv6Address` are '' if the network lacks the family. */
        ipv4Address: string;
        ipv6Address: string;
      }
    >
  >;
  /** Nodes that have this network now, this one included. */
  readonly peers: readonly { name: string; ip: string }[];
  readonly services: readonly ServiceView[];
}

export interface ServiceView {
  readonly name: string;
  readonly virtualIp: string;
  readonly ports: readonly string[];
  readonly localLBIndex: number;
  readonly tasks: readonly {
    name: string;
    endpointId: string;
    endpointIp: string;
    hostIp: string;
  }[];
}

/** The results of probing an overlay from this node to the other nodes on it. */
export interface NetworkPaths extends TracedNetwork {
  /** The namespace that sends the probes. */
  readonly balancer: string;
  readonly ways: readonly PathCheck[];
}

export interface PathCheck {
  readonly nodeId: string;
  /** The overlay address of the node's load balancer. */
  readonly address: string;
  /** The underlay addresses, if traffic to the node is unencrypted. */
  readonly wire?: NodePair;
  /** Gossip considers the node alive. */
  readonly isAlive: boolean;
  /** Round-trip time; undefined without a reply. */
  readonly replyMs?: number;
  /** The largest packet that got a reply, in bytes; also undefined if TCP is answered and pings are not. */
  readonly largest?: number;
  /** Partial loss of small packets, as `2 of 7`. */
  readonly lost?: string;
  /** Pings are answered and TCP is not, which suggests corrupt checksums. */
  readonly losesTcp?: boolean;
  /** The time of the last WireGuard handshake; ISO 8601. */
  readonly agreedAt?: string;
  /** Encrypted networks have this or `failingSince`: since when probes pass, or fail; ISO 8601. */
  readonly encryptedSince?: string;
  readonly failingSince?: string;
}

/** This node among its peers; set when it joins a swarm, undefined when it leaves. */
export interface SwarmIdentity {
  readonly nodeId: string;
  /** Ed25519 private key, raw seed of 32 bytes: the gossip identity. */
  readonly gossipKey: Uint8Array;
  readonly gossipListen: string; // IP:port
  readonly advertiseAddr: string; // IP
  readonly dataPathAddr: string; // IP
  readonly dataPathPort: number; // UDP
}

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

  createLocalNetwork(spec: {
    name: string;
    driver: NetworkDriverName;
    subnets: readonly Partial<SubnetConfig>[];
    internal: boolean;
    attachable: boolean;
    options: Readonly<Record<string, string>>;
    labels: Readonly<Record<string, string>>;
    /** Adds an IPv6 subnet, allocated here if `subnets` has none. */
    ipv6?: boolean;
    /** Makes the network IPv6-only. */
    ipv4Disabled?: boolean;
    configOnly?: boolean;
    configFrom?: string;
  }): Promise<LocalNetwork>;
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

/** Inbound connections that bypass the entry proxies: through a VIP, a published port or a task's address. */
export interface DirectTrafficApi {
  /** Whether any was open since the previous call; undefined if unknown. The first call starts to watch. */
  read(containerId: string): boolean | undefined;
  unwatch(containerId: string): void;
}

/** The current grant of a task on a network, in base64; '' if there is none. */
export type GrantSource = (taskId: string, networkId: string) => string;

/** Of a full-size packet to another node. `silent`: a small one is lost too. */
export type ProbeResult = 'passes' | 'drops-large' | 'silent';
