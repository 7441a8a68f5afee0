import type { DeviceSettings } from '../../common/docker/networks/endpoint-options.ts';
import type { AllowLists } from '../../common/edge/allow-lists.ts';
import type { CanaryTask } from '../../proto/gen/swarm/canary.ts';
import type { EncryptionStage } from '../../proto/gen/swarm/data_path.ts';
import type { GossipPort, RoutedPort } from '../../proto/gen/swarm/gossip.ts';

export type NetworkDriverName = 'overlay' | 'bridge' | 'host' | 'null';

export interface PortBinding {
  readonly protocol: 'tcp' | 'udp' | 'sctp';
  readonly containerPort: number;
  /** 0 requests any free port; the result has the actual one. */
  readonly hostPort: number;
  /** Requests the first free port from `hostPort` to this one; absent in the result. */
  readonly hostPortEnd?: number;
  /** '' is all addresses; `::` and 0.0.0.0 are all addresses of one family. */
  readonly hostIp: string;
  /**
   * The port is published only while the host has the address. `hostIp` may then name an interface, meaning
   * all its addresses.
   */
  readonly ifPresent?: boolean;
}

/** The data path addresses of two nodes. */
export interface NodePair {
  readonly source: string;
  readonly destination: string;
}

/** A network's data plane on this node. */
export interface TracedNetwork {
  readonly id: string;
  readonly name: string;
  readonly isOverlay: boolean;
  /** The namespace of its devices. */
  readonly netns: string;
  /** The MTU that containers see. */
  readonly mtu: number;
  /** Encapsulation overhead in bytes. */
  readonly overhead: number;
  /** The UDP port between nodes. */
  readonly dataPathPort: number;
  /** Traffic to that port is encapsulated in ESP. */
  readonly isEsp: boolean;
}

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

export interface LocalNetworkSpec {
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
}
