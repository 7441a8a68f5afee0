import type { FlowFilter } from './conntrack/arguments.ts';
import type { EspState, IpsecOp, WireguardOp, WireguardState } from './encryption.ts';
import type { L4Protocol } from './l4-protocol.ts';
import type { Packet } from './nftables/packet.ts';
import type { RuleText } from './nftables/rule-text.ts';
import type { TableState } from './nftables/table-state.ts';

export { isKernelError, KernelError } from './errors.ts';
export type { L4Protocol };

/** A network namespace by its name under the namespace folder; `HOST` is the one swarmd runs in. */
export type Netns = string;

export const HOST: Netns = '';

/**
 * One change of links, addresses, routes, neighbours or rules. Names are resolved inside the
 * namespace the operation is applied to.
 */
export type LinkOp =
  | { op: 'add-bridge'; name: string; mac?: string }
  /** `name` may end in `%d`: the kernel takes the lowest free number. It comes up, its peer does not. */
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
   * The device appears in `netns`, its UDP socket stays in the namespace the operation is applied
   * to. (Moving the device there afterwards has the same end, but waits for an RCU period.)
   */
  | {
      op: 'add-vxlan';
      name: string;
      netns: Netns;
      vni: number;
      port: number;
      mtu: number;
      /** The other ends have IPv6 addresses: a device knows one family. */
      isIpv6?: boolean;
    }
  /** As a VXLAN device: what it encrypts leaves from the namespace the operation is applied to. */
  | { op: 'add-wireguard'; name: string; netns: Netns }
  /** `isolated` is a property of a port, lost with its bridge. */
  | {
      op: 'set-link';
      name: string;
      master?: string;
      isolated?: boolean;
      up?: boolean;
      mtu?: number;
      mac?: string;
      /** To be taken away, as in `Link`. */
      hindrances?: readonly string[];
    }
  | { op: 'add-address'; dev: string; address: string }
  | { op: 'del-address'; dev: string; address: string }
  /** Those of `LOCAL_TABLE` lead to this machine, and stand beside others for the same. */
  | { op: 'set-route'; to: string; via?: string; dev?: string; table?: number; mtu?: number }
  | { op: 'del-route'; to: string; via?: string; dev?: string; table?: number }
  /** Permanent, replaces what is there. */
  | { op: 'set-neighbour'; dev: string; ip: string; mac: string }
  | { op: 'del-neighbour'; dev: string; ip: string }
  /** Forwarding entry of a VXLAN device. */
  | { op: 'set-fdb'; dev: string; mac: string; vtep: string }
  | { op: 'del-fdb'; dev: string; mac: string; vtep: string }
  /** Of one family each, default IPv4. */
  | { op: 'add-rule'; mark: number; table: number; priority: number; isIpv6?: boolean }
  | { op: 'del-rule'; mark: number; table: number; priority: number; isIpv6?: boolean };

/** The routing table that has the addresses of the machine. */
export const LOCAL_TABLE = 255;

/** Connections that IPVS spreads: those whose first packet has this mark. */
export interface IpvsService {
  readonly mark: number;
  readonly isIpv6: boolean;
  /** By address; 0 takes nothing new, and goes on with what it has. */
  readonly weights: ReadonlyMap<string, number>;
}

/** One change of IPVS. What a service still has goes with it, and so do its connections. */
export type IpvsOp =
  | { op: 'add-service'; mark: number; isIpv6: boolean }
  | { op: 'del-service'; mark: number; isIpv6: boolean }
  | { op: 'add-destination'; mark: number; address: string; weight: number }
  | { op: 'set-destination'; mark: number; address: string; weight: number }
  | { op: 'del-destination'; mark: number; address: string }
  /** For how long a connection of TCP may be silent before it is forgotten. */
  | { op: 'set-timeout'; seconds: number };

export interface Link {
  readonly index: number;
  readonly name: string;
  /** bridge, veth, vxlan, wireguard, …; '' for physical devices and lo. */
  readonly kind: string;
  readonly mac: string;
  readonly mtu: number;
  readonly up: boolean;
  /** Its other side is up too: of a veth, the device in the container. */
  readonly hasCarrier: boolean;
  /** Index of the bridge it is a port of, 0 for none. */
  readonly master: number;
  /** As a port of a bridge. */
  readonly isolated: boolean;
  /** Settings that no new device has, and that keep packets from passing: `arp off`, `learning off`. */
  readonly hindrances: readonly string[];
  /** Of a veth: the index that its other end has in the namespace where that is. */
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
  readonly table: number;
  readonly priority: number;
}

/** A neighbour (`ip`) or, of a VXLAN device, a forwarding entry (`vtep`). */
export interface PeerEntries {
  readonly neighbours: readonly { ip: string; mac: string }[];
  readonly fdb: readonly { mac: string; vtep: string }[];
}

/** Where netfilter looks at packets: those for this machine, or those that it passes on. */
export type Hook = 'input' | 'forward';

/** A packet, and the hook that it comes by. */
export interface HookedPacket {
  readonly hook: Hook;
  readonly packet: Packet;
}

/** A socket held open so that nobody else takes the port. */
export interface PortReservation {
  readonly port: number;
  release(): void;
}

/** A socket that waits for clients. */
export interface Listener {
  readonly protocol: 'tcp' | 'udp';
  /** `0.0.0.0` or `::` for every address. */
  readonly address: string;
  readonly port: number;
}

/** What packets have besides where they go. */
export interface Flow {
  readonly source: string;
  /** Of UDP, where they go. */
  readonly port: number;
}

/** Where the kernel would send a packet. */
export interface NextHop {
  readonly dev: string;
  readonly via: string | undefined;
  /** The address that it would come from. */
  readonly source: string;
}

/**
 * Where netfilter sees a packet: at its beginning and its end in a namespace, or on its way through. The last
 * two are those of a bridge.
 */
export type Checkpoint =
  | 'sent'
  | 'arrived'
  | 'delivered'
  | 'forwarded'
  | 'left'
  | 'entered'
  | 'bridged';

/** A packet of this program that passed a checkpoint, or that a rule dropped. */
export interface TraceEvent {
  /** '' for the host's namespace. */
  readonly netns: Netns;
  /**
   * `diverted`: a rule of others gave it another destination. `suspected`: meanwhile this rule dropped something,
   * and nobody can tell what.
   */
  readonly at: Checkpoint | 'dropped' | 'diverted' | 'suspected';
  readonly source: string;
  readonly destination: string;
  /** Under which `watchPackets` knows it; undefined for the packet between nodes that it is in. */
  readonly mark: number | undefined;
  /** It comes from whom this program asked. */
  readonly isReply: boolean;
  /** What dropped or diverted it. */
  readonly by?: DropSource;
}

/** `chain input of table ip filter`, and the rule if nft can read it; or something else, as `qdisc netem of eth0`. */
export interface DropSource {
  readonly chain: string;
  readonly rule: string;
  /** The command that shows what is no rule of a firewall. */
  readonly see?: string;
}

/** How many packets something dropped so far; of which, nobody can tell. */
export interface DropCount {
  readonly by: DropSource;
  readonly packets: number;
}

export interface PacketWatch {
  /** Ends it; resolves with what was seen, in this order. */
  end(): Promise<readonly TraceEvent[]>;
}

/** What a namespace has. */
export interface NamespaceState {
  readonly links: readonly Link[];
  readonly addresses: readonly LinkAddress[];
  readonly routes: readonly Route[];
  readonly rules: readonly PolicyRule[];
  /** Of the other family, without what is for one link alone. */
  readonly ipv6: Pick<NamespaceState, 'addresses' | 'routes' | 'rules'>;
  /** The devices that have a carrier, and no link-local address of IPv6. */
  readonly withoutLinkLocal: readonly string[];
}

/**
 * The only way to the kernel. Questions and settings are synchronous and take microseconds. What
 * changes devices and routes is asynchronous: it waits for a lock that the kernel holds for tens of
 * milliseconds while it clears away namespaces.
 */
export interface Kernel {
  netnsPath(name: Netns): string;
  netnsNames(): readonly Netns[];
  hasNetns(name: Netns): boolean;
  /** Throws EEXIST. Its loopback is up. */
  createNetns(name: Netns): Promise<void>;
  /** Idempotent. The links inside go with it, unless a process still lives there. */
  removeNetns(name: Netns): void;

  /**
   * Gives a namespace its name back when somebody took it; false when nobody did, or `deviceChanges`
   * took no note of the namespace before.
   */
  restoreNetns(name: Netns): boolean;

  /** Applies in order; rejects with a KernelError that names the operation that failed. */
  apply(netns: Netns, ops: readonly LinkOp[]): Promise<void>;
  /** Like `apply`, going on after operations that fail because the thing is not there any more. */
  tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void>;
  /** Idempotent. Slow: every deletion of a device waits for an RCU period (15 ms). */
  deleteLinks(netns: Netns, names: readonly string[]): Promise<void>;

  hasLink(netns: Netns, name: string): boolean;
  linkName(netns: Netns, index: number): string | undefined;
  links(netns: Netns): readonly Link[];
  state(netns: Netns): NamespaceState;
  /** Permanent entries of a VXLAN device. */
  peerEntries(netns: Netns, dev: string): PeerEntries;

  /**
   * Those of the namespaces in which anybody changed devices, addresses, routes, rules, permanent
   * neighbours or forwarding, or removed what `applyIpsec` made, since the call before. Ends and begins as `firewallChanges`.
   */
  deviceChanges(namespaces: readonly Netns[]): readonly Netns[];

  /**
   * In order, each whatever became of those before; rejects with the first failure. To remove what is not there
   * is none.
   */
  applyIpsec(ops: readonly IpsecOp[]): Promise<void>;
  /** Of the host's namespace, whoever made them. */
  espStates(): readonly EspState[];

  hasWireguard(): boolean;
  /** Throws ENODEV without the device. */
  wireguard(netns: Netns, device: string): WireguardState;
  /** As `applyIpsec`. */
  applyWireguard(netns: Netns, device: string, ops: readonly WireguardOp[]): Promise<void>;

  /** Keys as sysctl(8) takes them, with dots or with slashes. Unknown keys are skipped. */
  setSysctls(netns: Netns, values: Readonly<Record<string, string>>): void;
  sysctl(netns: Netns, key: string): string | undefined;
  /** How many connections of TCP were accepted in a namespace so far; 0 without the namespace. */
  acceptedConnections(netns: Netns): number;

  /** Runs one atomic nft script. */
  nft(netns: Netns, script: RuleText): Promise<void>;
  /**
   * Lets packets pass devices where iptables drops what is forwarded, as Docker and ufw make it do;
   * our own rules have judged them already. Resolves with the changes that it took, as arguments of
   * iptables(8): none where nobody drops.
   */
  acceptForwarding(
    netns: Netns,
    devices: readonly string[],
    accept: boolean,
  ): Promise<readonly string[]>;
  /** Differs after any change of the rules that `acceptForwarding` looks at. */
  forwardingDigest(netns: Netns): string;
  /**
   * Those of the namespaces in which others changed nftables since the call before, and the host's
   * when its iptables-legacy changed. The first call with a namespace begins to take note of it, the
   * first without it ends that.
   */
  firewallChanges(namespaces: readonly Netns[]): readonly Netns[];
  /** For each packet, the nftables chains that drop it for certain, as `family table chain`. */
  blockades(netns: Netns, arrivals: readonly HookedPacket[]): readonly (readonly string[])[];
  /** The names of the nft tables of a namespace, as `family name`. */
  nftTables(netns: Netns): readonly string[];
  /** What is in a table, named as `nftTables` does; undefined when there is none. */
  nftTable(netns: Netns, name: string): TableState | undefined;
  /** How many packets the counters in the rules of a table saw, by chain. */
  nftCounts(netns: Netns, table: string): ReadonlyMap<string, number>;
  /** Idempotent. */
  removeNftTable(netns: Netns, name: string): Promise<void>;
  /**
   * Whether this nft turns four bytes of a packet into the machine's byte order when they become a
   * mark. Versions differ, and the ruleset does not show it.
   */
  nftOrdersMarks(): Promise<boolean>;
  /** The elements of a map: the parts of each key and of its value. */
  nftElements(
    netns: Netns,
    table: string,
    map: string,
  ): Promise<readonly { key: readonly string[]; value: readonly string[] }[]>;
  /** Loads the module if there is one. */
  hasIpvs(): boolean;
  /** Those that were made for a mark. */
  ipvs(netns: Netns): readonly IpvsService[];
  /** As `applyIpsec`, except that nothing may be missing. */
  applyIpvs(netns: Netns, ops: readonly IpvsOp[]): Promise<void>;
  /** Forgets the flows that match any of the filters. */
  deleteFlows(netns: Netns, filters: readonly FlowFilter[]): Promise<void>;
  /** Forgets the flows of UDP whose destination nothing translated. */
  forgetStrays(netns: Netns): Promise<void>;
  /** The addresses that flows of UDP lead to whose destination was translated. */
  datagramTargets(netns: Netns): Promise<ReadonlySet<string>>;

  /**
   * A bound socket inside a namespace, non-blocking, for `dgram` or `net` to take over by its file
   * descriptor. Port 0 is any; TCP does not listen yet.
   */
  openSocket(
    netns: Netns,
    init: { protocol: L4Protocol | 'icmp'; address: string; port: number },
  ): { fd: number; port: number };
  /** Throws EADDRINUSE. Protocols that the kernel lacks are reserved by nobody and succeed. */
  reservePort(netns: Netns, protocol: L4Protocol, address: string, port: number): PortReservation;
  listeners(netns: Netns): readonly Listener[];
  /** Of TCP, in whichever state: each has a port of its own. */
  connectionsTo(netns: Netns, address: string, port: number): number;
  /** Throws ENETUNREACH, or another code, where there is no way. */
  nextHop(netns: Netns, address: string, flow?: Flow): NextHop;
  /**
   * Follows those packets through the rules of a namespace whose client has one of `WATCHED_PORTS`, also
   * inside those of VXLAN to `vxlanPort`.
   */
  watchPackets(netns: Netns, init: { vxlanPort: number }): Promise<PacketWatch>;
  /**
   * Of all that drops packets and that `watchPackets` cannot follow them through: iptables-legacy, traffic control
   * and a connection tracker without room.
   */
  dropCounts(netns: Netns): Promise<readonly DropCount[]>;
  /** Who listens on a port, as "name (pid N)"; undefined when nobody is found. */
  portOwner(netns: Netns, protocol: L4Protocol, port: number): string | undefined;
}
