import type { FlowFilter, OpenConnection } from './conntrack/arguments.ts';
import type { EspState, IpsecOp, SourcePolicy, WireguardOp, WireguardState } from './encryption.ts';
import type { L4Protocol } from './l4-protocol.ts';
import type { Packet } from './nftables/packet.ts';
import type { RuleText } from './nftables/rule-text.ts';
import type { TableState } from './nftables/table-state.ts';

export { isKernelError, KernelError } from './errors.ts';
export type { L4Protocol };

/** The name of a network namespace in the namespace directory; `HOST` is the one swarmd runs in. */
export type Netns = string;

export const HOST: Netns = '';

/**
 * One change of links, addresses, routes, neighbours or rules. Names are resolved inside the
 * namespace the operation is applied to.
 */
export type LinkOp =
  | { op: 'add-bridge'; name: string; mac?: string }
  /**
   * `name` may end in `%d`, which the kernel replaces with the lowest free number. The device is set up, its
   * peer is not.
   */
  | {
      op: 'add-veth';
      name: string;
      master: string;
      mtu: number;
      /** Cannot talk to other isolated ports of the same bridge; needs a fixed name. */
      isolated?: boolean;
      peer: { name: string; netns: Netns; mac: string };
    }
  /**
   * The device is created in `netns`; its UDP socket stays in the namespace that the operation is applied to.
   * (Moving the device afterwards has the same result, but waits for an RCU grace period.)
   */
  | {
      op: 'add-vxlan';
      name: string;
      netns: Netns;
      vni: number;
      port: number;
      mtu: number;
      /** The remote VTEPs have IPv6 addresses; a device supports one family. */
      isIpv6?: boolean;
    }
  /** As with VXLAN, encrypted packets leave from the namespace that the operation is applied to. */
  | { op: 'add-wireguard'; name: string; netns: Netns }
  /** `isolated` is a port property, lost when the link leaves its bridge. */
  | {
      op: 'set-link';
      name: string;
      master?: string;
      isolated?: boolean;
      up?: boolean;
      mtu?: number;
      mac?: string;
      /** The bridge sends nothing to this port: it neither learns on it nor floods to it. */
      receivesOnly?: true;
      /** Settings to reset; see `Link.badSettings`. */
      badSettings?: readonly string[];
    }
  | { op: 'add-address'; dev: string; address: string }
  | { op: 'del-address'; dev: string; address: string }
  /** Routes in `LOCAL_TABLE` deliver locally, and coexist with other routes to the same destination. */
  | {
      op: 'set-route';
      to: string;
      via?: string;
      dev?: string;
      table?: number;
      mtu?: number;
      /** `via` is reachable on `dev`, even outside its subnets. */
      onlink?: boolean;
    }
  | { op: 'del-route'; to: string; via?: string; dev?: string; table?: number }
  /** A permanent entry; replaces an existing one. */
  | { op: 'set-neighbour'; dev: string; ip: string; mac: string }
  | { op: 'del-neighbour'; dev: string; ip: string }
  /** The device answers neighbour solicitations for this IPv6 address. */
  | { op: 'add-ndp-proxy'; dev: string; ip: string }
  | { op: 'del-ndp-proxy'; dev: string; ip: string }
  /** An FDB entry of a VXLAN device. */
  | { op: 'set-fdb'; dev: string; mac: string; vtep: string }
  | { op: 'del-fdb'; dev: string; mac: string; vtep: string }
  /** A rule applies to one family, by default IPv4. */
  | ({ op: 'add-rule'; isIpv6?: boolean } & PolicyRule)
  | ({ op: 'del-rule'; isIpv6?: boolean } & PolicyRule);

/** The kernel's `local` routing table. */
export const LOCAL_TABLE = 255;

/** An IPVS fwmark service: balances the connections whose first packet has this mark. */
export interface IpvsService {
  readonly mark: number;
  readonly isIpv6: boolean;
  /** By backend address; weight 0 keeps existing connections and gets no new ones. */
  readonly weights: ReadonlyMap<string, number>;
}

/** One IPVS change. Deleting a service also deletes its destinations and connections. */
export type IpvsOp =
  | { op: 'add-service'; mark: number; isIpv6: boolean }
  | { op: 'del-service'; mark: number; isIpv6: boolean }
  | { op: 'add-destination'; mark: number; address: string; weight: number }
  | { op: 'set-destination'; mark: number; address: string; weight: number }
  | { op: 'del-destination'; mark: number; address: string }
  /** The idle timeout of TCP connections. */
  | { op: 'set-timeout'; seconds: number };

export interface Link {
  readonly index: number;
  readonly name: string;
  /** bridge, veth, vxlan, wireguard, …; '' for physical devices and lo. */
  readonly kind: string;
  readonly mac: string;
  readonly mtu: number;
  readonly up: boolean;
  /** The operstate is UP, which follows the carrier asynchronously. A veth's peer must be up too. */
  readonly operUp: boolean;
  /** Index of the bridge it is a port of, 0 for none. */
  readonly master: number;
  /** The link is an isolated bridge port. */
  readonly isolated: boolean;
  /** Non-default settings that block traffic: `arp off`, `learning off`. */
  readonly badSettings: readonly string[];
  /** For a veth: the peer's ifindex in the peer's namespace. */
  readonly peer?: number | undefined;
  readonly vni: number | undefined;
}

export interface LinkAddress {
  readonly dev: string;
  /** CIDR. */
  readonly address: string;
}

export interface Route {
  /** CIDR; `0.0.0.0/0` or `::/0` for the default route. */
  readonly to: string;
  readonly via: string | undefined;
  readonly dev: string;
  readonly table: number;
}

export interface PolicyRule {
  readonly mark: number;
  /** The bits of the mark that are compared; all by default. Not read back from the kernel. */
  readonly mask?: number;
  /** Matches only packets from this interface. */
  readonly iif?: string;
  readonly table: number;
  readonly priority: number;
}

/** Neighbour entries (`ip`) and FDB entries (`vtep`) of a VXLAN device. */
export interface PeerEntries {
  readonly neighbours: readonly { ip: string; mac: string }[];
  readonly fdb: readonly { mac: string; vtep: string }[];
}

/** The netfilter hooks for local and for forwarded packets. */
export type Hook = 'input' | 'forward';

/** A packet and the hook that it traverses. */
export interface HookedPacket {
  readonly hook: Hook;
  readonly packet: Packet;
}

/** A socket held open to reserve its port. */
export interface PortReservation {
  readonly port: number;
  release(): void;
}

/** A TCP connection, by its local port. */
export interface Connection {
  readonly port: number;
  readonly peer: string;
}

/** A listening socket. */
export interface Listener {
  readonly protocol: 'tcp' | 'udp';
  /** `0.0.0.0` or `::` for every address. */
  readonly address: string;
  readonly port: number;
}

/** Inputs of a route lookup besides the destination address. */
export interface Flow {
  readonly source: string;
  /** The UDP destination port. */
  readonly port: number;
}

/** Where the kernel would send a packet. */
export interface NextHop {
  readonly dev: string;
  readonly via: string | undefined;
  /** The source address that the kernel would select. */
  readonly source: string;
}

/** A netfilter hook at which a packet is seen in a namespace. The last two are bridge hooks. */
export type Checkpoint =
  | 'sent'
  | 'arrived'
  | 'delivered'
  | 'forwarded'
  | 'left'
  | 'entered'
  | 'bridged';

/** A probe packet passed a checkpoint, or was dropped by a rule. */
export interface TraceEvent {
  /** '' for the host's namespace. */
  readonly netns: Netns;
  /**
   * `diverted`: a foreign rule changed the destination. `suspected`: this rule dropped some packet during the
   * watch, not necessarily the probe.
   */
  readonly at: Checkpoint | 'dropped' | 'diverted' | 'suspected';
  readonly source: string;
  readonly destination: string;
  /** The probe's port or ping id; undefined for the outer packet that encapsulates it. */
  readonly mark: number | undefined;
  /** The packet is a reply to a probe. */
  readonly isReply: boolean;
  /** What dropped or diverted it. */
  readonly by?: DropSource;
}

/**
 * `chain input of table ip filter` with the rule, if nft can read it; or another source, such as `qdisc netem
 * of eth0`.
 */
export interface DropSource {
  readonly chain: string;
  readonly rule: string;
  /** The command that shows a source other than a firewall rule. */
  readonly see?: string;
}

/** A drop counter, which does not tell which packets were dropped. */
export interface DropCount {
  readonly by: DropSource;
  readonly packets: number;
}

export interface PacketWatch {
  /** Ends the watch; resolves with the events in order. */
  end(): Promise<readonly TraceEvent[]>;
}

/** The actual state of a namespace. */
export interface NamespaceState {
  readonly links: readonly Link[];
  readonly addresses: readonly LinkAddress[];
  readonly routes: readonly Route[];
  readonly rules: readonly PolicyRule[];
  /** The IPv6 state, without link-local entries. */
  readonly ipv6: Pick<NamespaceState, 'addresses' | 'routes' | 'rules'>;
  readonly ndpProxies: readonly { readonly dev: string; readonly ip: string }[];
  /** The devices that lack an IPv6 link-local address, although the kernel assigns one with `operUp`. */
  readonly withoutLinkLocal: readonly string[];
}

/**
 * The only interface to the kernel. Queries and sysctls are synchronous and take microseconds. Device and
 * route changes are asynchronous: they wait for a lock that the kernel holds for tens of milliseconds while
 * it destroys namespaces.
 */
export interface Kernel {
  netnsPath(name: Netns): string;
  netnsNames(): readonly Netns[];
  hasNetns(name: Netns): boolean;
  /** Throws EEXIST. Its loopback is up. */
  createNetns(name: Netns): Promise<void>;
  /** Idempotent. Its links are deleted too, unless a process still runs in it. */
  removeNetns(name: Netns): void;

  /**
   * Restores a namespace's removed bind mount. False if the mount is intact, or if `deviceChanges` was not
   * watching the namespace.
   */
  restoreNetns(name: Netns): boolean;

  /** Applies in order; rejects with a KernelError that names the operation that failed. */
  apply(netns: Netns, ops: readonly LinkOp[]): Promise<void>;
  /** Like `apply`, but skips operations that fail because their object no longer exists. */
  tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void>;
  /** Idempotent. Slow: each device deletion waits for an RCU grace period (15 ms). */
  deleteLinks(netns: Netns, names: readonly string[]): Promise<void>;

  hasLink(netns: Netns, name: string): boolean;
  linkName(netns: Netns, index: number): string | undefined;
  links(netns: Netns): readonly Link[];
  /** IPv4 and IPv6. Cheaper than `state`. */
  routes(netns: Netns): readonly Route[];
  state(netns: Netns): NamespaceState;
  /** Like `state`, but yields to the event loop: a load balancer has a route per VIP. */
  pacedState(netns: Netns): Promise<NamespaceState>;
  /** Permanent entries of a VXLAN device. */
  peerEntries(netns: Netns, dev: string): PeerEntries;
  /** Like `peerEntries`, but yields to the event loop. */
  pacedPeerEntries(netns: Netns, dev: string): Promise<PeerEntries>;

  /**
   * The namespaces in which devices, addresses, routes or rules changed, or objects of `applyIpsec` were
   * removed, since the previous call. Host routes and addresses that `apply` changed are left out. Watching
   * starts and stops as in `firewallChanges`.
   */
  deviceChanges(namespaces: readonly Netns[]): readonly Netns[];
  /** The same for external changes of `peerEntries`. A namespace is also reported when watching starts. */
  peerChanges(namespaces: readonly Netns[]): readonly Netns[];

  /**
   * Applies all operations in order, even after a failure, then rejects with the first failure. Deleting an
   * absent object succeeds.
   */
  applyIpsec(ops: readonly IpsecOp[]): Promise<void>;
  /** All ESP states of the host's namespace, foreign ones included. */
  espStates(): readonly EspState[];
  /** Throws EPROTONOSUPPORT on a kernel without XFRM. */
  sourcePolicies(): readonly SourcePolicy[];

  hasWireguard(): boolean;
  /** Throws ENODEV without the device. */
  wireguard(netns: Netns, device: string): WireguardState;
  /** As `applyIpsec`. */
  applyWireguard(netns: Netns, device: string, ops: readonly WireguardOp[]): Promise<void>;

  /** Keys are in sysctl(8) syntax, with dots or slashes. Unknown keys are skipped. */
  setSysctls(netns: Netns, values: Readonly<Record<string, string>>): void;
  sysctl(netns: Netns, key: string): string | undefined;
  /** The number of TCP connections accepted in a namespace so far; 0 if it does not exist. */
  acceptedConnections(netns: Netns): number;
  /** The same for the packets that these devices have received. */
  receivedPackets(netns: Netns, devices: readonly string[]): number;
  /** The IPv4 peers of the open TCP connections to these local ports; none if the namespace is gone. */
  connectedPeers(netns: Netns, addresses: readonly string[], ports: readonly number[]): string[];
  /** The established TCP connections. A busy one awaits data from this side. */
  tcpConnections(netns: Netns, which: 'busy' | 'all'): Connection[];

  /** Runs one atomic nft script. */
  nft(netns: Netns, script: RuleText): Promise<void>;
  /**
   * Allows forwarding through the devices if iptables drops it by default, as with Docker and ufw; our own
   * rules still filter. Resolves with the iptables(8) arguments of the changes made, if any.
   */
  acceptForwarding(
    netns: Netns,
    devices: readonly string[],
    accept: boolean,
  ): Promise<readonly string[]>;
  /** Differs after any change of the rules that `acceptForwarding` looks at. */
  forwardingDigest(netns: Netns): string;
  /**
   * The namespaces with external nftables changes since the previous call, and the host's if its
   * iptables-legacy tables changed. Watching a namespace starts with the first call that lists it, and stops
   * with the first that does not.
   */
  firewallChanges(namespaces: readonly Netns[]): readonly Netns[];
  /** For each packet, the nftables chains that certainly drop it, as `family table chain`. */
  droppingChains(netns: Netns, arrivals: readonly HookedPacket[]): readonly (readonly string[])[];
  /** The names of the nft tables of a namespace, as `family name`. */
  nftTables(netns: Netns): readonly string[];
  /** The state of a table, named as in `nftTables`; undefined if it does not exist. */
  nftTable(netns: Netns, name: string): Promise<TableState | undefined>;
  /** The packet counts of a table's rule counters, by chain. */
  nftCounts(netns: Netns, table: string): ReadonlyMap<string, number>;
  /** Idempotent. */
  removeNftTable(netns: Netns, name: string): Promise<void>;
  /**
   * Whether this nft converts four payload bytes to host byte order when it sets a mark from them. Versions
   * differ, and the ruleset does not show it.
   */
  nftOrdersMarks(): Promise<boolean>;
  /** The elements of a map or set: the parts of each key and of its value. */
  nftElements(
    netns: Netns,
    table: string,
    map: string,
    kind?: 'map' | 'set',
  ): Promise<readonly { key: readonly string[]; value: readonly string[] }[]>;
  /** The elements of a set of addresses. Throws ENOENT without it. */
  nftAddresses(netns: Netns, table: string, set: string): string[];
  /** Loads the module if there is one. */
  hasIpvs(): boolean;
  /** The fwmark services. */
  ipvs(netns: Netns): readonly IpvsService[];
  /** Like `applyIpsec`, but an absent object is an error. */
  applyIpvs(netns: Netns, ops: readonly IpvsOp[]): Promise<void>;
  /** Deletes the conntrack entries that match any of the filters. */
  deleteFlows(netns: Netns, filters: readonly FlowFilter[]): Promise<void>;
  /** Deletes the conntrack entries of UDP flows without DNAT. */
  deleteUntranslatedFlows(netns: Netns): Promise<void>;
  /** The translated destinations of UDP flows with DNAT. */
  datagramTargets(netns: Netns): Promise<ReadonlySet<string>>;
  /** The established TCP connections in conntrack. */
  openConnections(netns: Netns): Promise<readonly OpenConnection[]>;

  /**
   * A bound, non-blocking socket inside a namespace, for `dgram` or `net` to adopt by file descriptor. Port 0
   * is any; a TCP socket is not listening yet.
   */
  openSocket(
    netns: Netns,
    init: { protocol: L4Protocol | 'icmp'; address: string; port: number; ignoresPmtu?: boolean },
  ): { fd: number; port: number };
  /** Throws EADDRINUSE. For a protocol that the kernel lacks, it succeeds without reserving anything. */
  reservePort(netns: Netns, protocol: L4Protocol, address: string, port: number): PortReservation;
  listeners(netns: Netns): readonly Listener[];
  /** Counts TCP connections in any state, since each holds an ephemeral port. */
  connectionsTo(netns: Netns, address: string, port: number): number;
  /** Throws ENETUNREACH, or another code, if there is no route. */
  nextHop(netns: Netns, address: string, flow?: Flow): NextHop;
  /**
   * Traces packets whose client port is in `WATCHED_PORTS` through a namespace's rules, also inside VXLAN
   * packets to `vxlanPort`.
   */
  watchPackets(netns: Netns, init: { vxlanPort: number }): Promise<PacketWatch>;
  /**
   * Drop counters of what `watchPackets` cannot trace: iptables-legacy, traffic control and a full conntrack
   * table.
   */
  dropCounts(netns: Netns): Promise<readonly DropCount[]>;
  /** The process listening on a port, as "name (pid N)"; undefined if none is found. */
  portOwner(netns: Netns, protocol: L4Protocol, port: number): string | undefined;
}
