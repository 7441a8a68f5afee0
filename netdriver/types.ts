import type { DeviceSettings } from '../common/docker/endpoint-options.ts';
import type { GossipPeer } from '../proto/gen/swarm/dispatcher.ts';
import type { GossipPort } from '../proto/gen/swarm/gossip.ts';
import type { NetworkAttachment } from '../proto/gen/swarm/objects.ts';
import type { NetworkDriverName, NodePair, PortBinding, TracedNetwork } from './base/types.ts';
import type { TracerApi } from './diagnosis/types.ts';

export type { NetworkDriverName, NodePair, PortBinding, TracedNetwork };

export interface SubnetConfig {
  /** CIDR. */
  readonly subnet: string;
  readonly gateway: string;
  /** VXLAN network identifier; overlay only. */
  readonly vni?: number;
  /**
   * Of the same endpoints, whose IPv6 addresses follow from their IPv4 ones. Where a network has it alone,
   * `subnet` only numbers them (see `ordinalsOf`), and is shown to nobody.
   */
  readonly ipv6?: Pick<SubnetConfig, 'subnet' | 'gateway' | 'range' | 'reserved'>;
  /** CIDR inside `subnet` to hand out from; bridge only. */
  readonly range?: string;
  /** Addresses that no container gets, by the names of who has them; bridge only. */
  readonly reserved?: Readonly<Record<string, string>>;
}

/** A network as a node needs to know it in order to wire an endpoint. */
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
  /** Of an overlay: packets travel between the nodes by IPv6. */
  readonly isOverIpv6?: boolean;
}

/** A network of this node alone (drivers bridge, host, null), as users create them. */
export interface LocalNetwork extends NetworkConfig {
  readonly createdAt: number; // milliseconds since the epoch
  readonly ipamDriver: string;
  /** Of the default driver, which has none: they are only shown. */
  readonly ipamOptions?: Readonly<Record<string, string>>;
  readonly predefined: boolean;
  /** Each node has a bridge of its own for a network of the swarm, while it has an endpoint there. */
  readonly ofSwarm?: boolean;
  /** It was asked for with both families; those that take over its settings have them too. */
  readonly ipv6?: boolean;
  /** It has IPv6 alone. */
  readonly ipv4Disabled?: boolean;
  /** It has settings that other networks take over, and never a container. */
  readonly configOnly?: boolean;
  /** The name of the network that its settings are from. */
  readonly configFrom?: string;
}

/** The service that an endpoint belongs to; absent for standalone containers. */
export interface EndpointService {
  readonly id: string;
  readonly name: string;
  /** Without prefix; '' in dnsrr mode. */
  readonly virtualIp: string;
  readonly aliases: readonly string[];
  /** On the ingress network only. */
  readonly ingressPorts: readonly GossipPort[];
}

export interface EndpointConfig extends DeviceSettings {
  /** 64 hexadecimal digits, chosen by the caller. */
  readonly endpointId: string;
  readonly network: NetworkConfig;
  /** CIDR. Overlay: as allocated by the manager. Bridge: as asked for, or empty for a free one. */
  readonly addresses: readonly string[];
  /** Bridge only: on an overlay it follows from the address. */
  readonly macAddress?: string;
  /** The network with the highest is the container's way outside; 0 where none is given. */
  readonly gatewayPriority?: number;
  /** Names of this container alone on this network. */
  readonly aliases: readonly string[];
  /** Names that this container alone has for others on this network, with their own names. */
  readonly links?: Readonly<Record<string, string>>;
  readonly service?: EndpointService;
  readonly taskId?: string;
  /** Overlay: the manager's SignedGrant in base64, without which no other node believes in it. */
  readonly grant?: string;
}

export interface SandboxConfig {
  /** The container's id, 64 hexadecimal digits. */
  readonly containerId: string;
  readonly containerName: string;
  readonly hostname: string;
  /** What is behind the first dot of its full name, unless the host name has that. */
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
  /** It has CAP_NET_ADMIN: what it changes in its namespace stays as it is. */
  readonly configuresNetwork?: boolean;
  /** Where its /etc/hosts and /etc/resolv.conf are, which its programs may change. */
  readonly filesDir?: string;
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

/** What the OCI spec and the container's files need; `''` for the host's own namespace. */
export interface SandboxInfo {
  readonly netnsPath: string;
  /** The bindings as they came to be, host ports filled in. */
  readonly ports: readonly PortBinding[];
  readonly resolvConf: string;
  readonly hosts: string;
  readonly endpoints: readonly EndpointInfo[];
}

/** All that is needed to take over a running container's sandbox after a restart of the daemon. */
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
        /** CIDR, '' where the network has only the other family; so is the next. */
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

/** How packets of an overlay get from this node to the others that have it. */
export interface NetworkPaths extends TracedNetwork {
  /** The namespace that they are sent from. */
  readonly balancer: string;
  readonly ways: readonly PathCheck[];
}

export interface PathCheck {
  readonly nodeId: string;
  /** Of its balancer, on the network. */
  readonly address: string;
  /** The addresses between which packets to it go in clear, where they do. */
  readonly wire?: NodePair;
  /** Gossip hears the node. */
  readonly isAlive: boolean;
  /** Milliseconds there and back; undefined when no packet came back. */
  readonly replyMs?: number;
  /** Bytes of the largest packet that came back; undefined too where TCP is answered and pings are not. */
  readonly largest?: number;
  /** Of several small packets, as `2 of 7`, where some got lost. */
  readonly lost?: string;
  /** Pings are answered and TCP is not: somebody spoils its checksums. */
  readonly losesTcp?: boolean;
  /** When both last agreed on keys, where WireGuard encrypts; ISO 8601. */
  readonly agreedAt?: string;
  /** On encrypted networks one of both: since when packets pass, or do not; ISO 8601. */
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
 * Everything that touches Linux networking on one node. Calls for one container are made one after
 * the other; calls for different containers may overlap. All throw SwarmError and undo what they did
 * before they throw.
 */
export interface NetDriverApi {
  /** Takes over the sandboxes of containers that still run and removes whatever else is left. */
  start(running: readonly SandboxState[]): Promise<void>;
  /** Leaves every sandbox, rule and device as it is: containers go on while the daemon is away. */
  stop(): Promise<void>;

  joinSwarm(identity: SwarmIdentity): Promise<void>;
  /** Removes ingress, overlays and gossip. Attached containers are disconnected. */
  leaveSwarm(): Promise<void>;
  /**
   * What the managers tell all nodes alike, whenever any of it changed: the members of the swarm with
   * their gossip peers, the public keys that grants are signed with, and the secret ones that those of
   * encrypted networks are derived from. Keys have 32 bytes each. Without `espKeys`, which are on no disk,
   * it is what this node remembers while no manager answers.
   */
  setPeers(
    peers: readonly GossipPeer[],
    grantKeys: readonly Uint8Array[],
    espKeys?: readonly Uint8Array[],
  ): void;
  /** The swarm's UDP port for overlays, which counts in place of that of `joinSwarm`: who joins does not know it. */
  setDataPathPort(port: number): Promise<void>;
  /** For the managers to tell the others, see `NodeDescription`; empty when this kernel cannot encrypt. */
  readonly espNonce: Buffer;
  /** The same of WireGuard, known once this node is in its swarm. */
  readonly wireguardKey: Buffer;
  /** Calls `listener` when there is a new nonce. */
  onEspNonce(listener: () => void): void;
  /** CIDR: where this host has routes to, for the managers as well; without default routes and our bridges. */
  readonly hostRoutes: readonly string[];
  /** Calls `listener` when they changed, at most every 10 seconds. */
  onHostRoutes(listener: () => void): void;
  /**
   * This node's own attachments: the load balancer's address on each overlay that the manager
   * allocated for it. The ingress network is present on the node while it is in the list.
   */
  setNodeAttachments(attachments: readonly NetworkAttachment[]): Promise<void>;

  createSandbox(config: SandboxConfig): Promise<SandboxInfo>;
  /** Attaches at once, also to a running container. A network appears on the node with its first endpoint. */
  connect(containerId: string, endpoint: EndpointConfig): Promise<EndpointInfo>;
  /** Puts a newer grant in the place of the one that the task's endpoint was connected with. */
  renewGrant(taskId: string, networkId: string, grant: string): void;
  /** From now on others find it by this name. Nothing happens to one that has no sandbox. */
  rename(containerId: string, containerName: string): void;
  /** A network vanishes from the node with its last endpoint. */
  disconnect(containerId: string, networkId: string): Promise<void>;
  /** Undefined once removed; current otherwise, for the container's record. */
  sandbox(containerId: string): SandboxState | undefined;
  /** Idempotent. */
  removeSandbox(containerId: string): Promise<void>;
  /** Whether others can connect by TCP to one of these ports of the container. */
  listens(containerId: string, ports: readonly number[]): boolean;
  /**
   * Starts sending the services' traffic to this container: it runs and is healthy. One that is `starting` has
   * its names, and gets connections only while no other task takes them.
   */
  enableService(containerId: string, how?: { starting: boolean }): Promise<void>;
  /**
   * Stops new connections to it; resolves when the nodes of its networks have had time to follow,
   * so that the stop signal may be sent.
   */
  disableService(containerId: string): Promise<void>;

  createLocalNetwork(spec: {
    name: string;
    driver: NetworkDriverName;
    subnets: readonly Partial<SubnetConfig>[];
    internal: boolean;
    attachable: boolean;
    options: Readonly<Record<string, string>>;
    labels: Readonly<Record<string, string>>;
    /** With an IPv6 subnet too, chosen here where `subnets` has none. */
    ipv6?: boolean;
    /** With that one alone. */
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
  /** What is wrong with this host's network that only its administrator can put right. */
  warnings(): readonly string[];
  /** Whether the host's own connection tracker has no room for new connections. */
  isConntrackFull(): boolean;
  /** Undefined where the network, or without an id the ingress network, is not on this node. */
  checkWays(networkId?: string): Promise<NetworkPaths | undefined>;
  /** Follows packets. */
  readonly tracer: TracerApi;
  /** Nodes as gossip sees them. */
  members(): readonly { nodeId: string; alive: boolean }[];
  /** Calls `listener` when gossip's opinion of a node's life changed. */
  onMembers(listener: (nodeId: string, alive: boolean) => void): () => void;
}
