import type { Steps } from '../../common/async/time-slices.ts';
import { paced, unpaced } from '../base/steps.ts';
import type { FlowFilter, OpenConnection } from './conntrack/arguments.ts';
import { ConnectionTracker } from './conntrack/connection-tracker.ts';
import { dropCounts } from './drop-counts.ts';
import type { EspState, IpsecOp, SourcePolicy, WireguardOp, WireguardState } from './encryption.ts';
import { Ipsec } from './ipsec.ts';
import { Iptables } from './iptables/iptables.ts';
import { Ipvs } from './ipvs.ts';
import { LinkWriter } from './link-writer.ts';
import { Namespaces, type NamespacesInit } from './namespaces.ts';
import { ChangeFeed, nftablesChanges, peerChanges, routeChanges } from './netlink/changes.ts';
import { readLinks, readPeerEntries, readRoutes, readState } from './netlink/namespace-state.ts';
import { OwnEntries } from './netlink/own-entries.ts';
import { NetlinkSocket } from './netlink/socket.ts';
import { Nft } from './nftables/nft.ts';
import { PacketWatches } from './nftables/packet-watch.ts';
import type { RuleText } from './nftables/rule-text.ts';
import type { TableState } from './nftables/table-state.ts';
import { ProgramRunner } from './process/programs.ts';
import {
  acceptedConnections,
  connectedPeers,
  connectionsTo,
  listeners,
  receivedPackets,
} from './sockets/listeners.ts';
import { nextHop } from './sockets/next-hop.ts';
import { portOwner } from './sockets/port-owner.ts';
import { tcpConnections } from './sockets/sock-diag.ts';
import { openSocket, reservePort } from './sockets/sockets.ts';
import { findInterface, interfaceName } from './syscalls.ts';
import { readSysctl, writeSysctl } from './sysctls.ts';
import {
  type Connection,
  type DropCount,
  type Flow,
  HOST,
  type HookedPacket,
  type IpvsOp,
  type IpvsService,
  type Kernel,
  type L4Protocol,
  type Link,
  type LinkOp,
  type Listener,
  type NamespaceState,
  type Netns,
  type NextHop,
  type PacketWatch,
  type PeerEntries,
  type PortReservation,
  type Route,
} from './types.ts';
import { WireguardKeys } from './wireguard.ts';

/** The real thing. Needs CAP_SYS_ADMIN and CAP_NET_ADMIN. */
export class LinuxKernel implements Kernel {
  readonly #namespaces: Namespaces;
  readonly #programs: ProgramRunner;
  readonly #nft: Nft;
  readonly #iptables: Iptables;
  readonly #watches: PacketWatches;
  readonly #nftChanges: ChangeFeed;
  readonly #deviceChanges: ChangeFeed;
  readonly #peerChanges: ChangeFeed;
  readonly #ownEntries = new OwnEntries();
  readonly #links: LinkWriter;
  readonly #ipsec: Ipsec;
  readonly #wireguard: WireguardKeys;
  readonly #ipvs: Ipvs;
  readonly #flows: ConnectionTracker;

  constructor(init: NamespacesInit = {}) {
    this.#namespaces = new Namespaces(init);
    this.#programs = new ProgramRunner(this.#namespaces);
    const components = { namespaces: this.#namespaces, programs: this.#programs };
    this.#nft = new Nft(components);
    this.#iptables = new Iptables({ ...components, nft: this.#nft });
    this.#watches = new PacketWatches({ ...components, nft: this.#nft });
    this.#nftChanges = new ChangeFeed(
      this.#namespaces,
      nftablesChanges((netns, generation) => this.#nft.own.isOwn(netns, generation)),
    );
    this.#deviceChanges = new ChangeFeed(this.#namespaces, routeChanges(this.#ownEntries));
    this.#peerChanges = new ChangeFeed(this.#namespaces, peerChanges(this.#ownEntries));
    this.#links = new LinkWriter(this.#namespaces, this.#ownEntries);
    this.#ipsec = new Ipsec(this.#namespaces);
    this.#wireguard = new WireguardKeys(this.#namespaces);
    this.#ipvs = new Ipvs(this.#namespaces);
    this.#flows = new ConnectionTracker(components);
  }

  netnsPath(name: Netns): string {
    return this.#namespaces.path(name);
  }

  netnsNames(): readonly Netns[] {
    return this.#namespaces.names();
  }

  hasNetns(name: Netns): boolean {
    return this.#namespaces.exists(name);
  }

  async createNetns(name: Netns): Promise<void> {
    this.#namespaces.create(name);
    try {
      await this.apply(name, [{ op: 'set-link', name: 'lo', up: true }]);
    } catch (error) {
      this.#namespaces.remove(name);
      throw error;
    }
  }

  removeNetns(name: Netns): void {
    this.#nftChanges.forget(name);
    this.#nft.own.forget(name);
    this.#deviceChanges.forget(name);
    this.#peerChanges.forget(name);
    this.#namespaces.remove(name);
  }

  restoreNetns(name: Netns): boolean {
    return this.#deviceChanges.restore(name);
  }

  apply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    return this.#links.apply(netns, ops);
  }

  tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    return this.#links.tryApply(netns, ops);
  }

  deleteLinks(netns: Netns, names: readonly string[]): Promise<void> {
    return this.#links.delete(netns, names);
  }

  hasLink(netns: Netns, name: string): boolean {
    return this.#namespaces.inside(netns, () => findInterface(name) !== undefined);
  }

  linkName(netns: Netns, index: number): string | undefined {
    return this.#namespaces.inside(netns, () => interfaceName(index));
  }

  links(netns: Netns): readonly Link[] {
    return this.#socket(netns, readLinks);
  }

  routes(netns: Netns): readonly Route[] {
    return this.#socket(netns, readRoutes);
  }

  state(netns: Netns): NamespaceState {
    return this.#socket(netns, (socket) => unpaced(readState(socket)));
  }

  pacedState(netns: Netns): Promise<NamespaceState> {
    return this.#paced(netns, readState);
  }

  peerEntries(netns: Netns, dev: string): PeerEntries {
    return this.#socket(netns, (socket) => unpaced(readPeerEntries(socket, socket.indexOf(dev))));
  }

  async pacedPeerEntries(netns: Netns, dev: string): Promise<PeerEntries> {
    return this.#paced(netns, (socket) => readPeerEntries(socket, socket.indexOf(dev)));
  }

  peerChanges(namespaces: readonly Netns[]): readonly Netns[] {
    return this.#peerChanges.read(namespaces);
  }

  deviceChanges(namespaces: readonly Netns[]): readonly Netns[] {
    const changed = this.#deviceChanges.read(namespaces);
    this.#ownEntries.expire();
    return [...new Set([...changed, ...this.#ipsec.changes(namespaces)])];
  }

  applyIpsec(ops: readonly IpsecOp[]): Promise<void> {
    return this.#ipsec.apply(ops);
  }

  espStates(): readonly EspState[] {
    return this.#ipsec.states();
  }

  sourcePolicies(): readonly SourcePolicy[] {
    return this.#ipsec.sourcePolicies();
  }

  hasWireguard(): boolean {
    return this.#wireguard.isPossible;
  }

  wireguard(netns: Netns, device: string): WireguardState {
    return this.#wireguard.state({ netns, device });
  }

  applyWireguard(netns: Netns, device: string, ops: readonly WireguardOp[]): Promise<void> {
    return this.#wireguard.apply({ netns, device }, ops);
  }

  setSysctls(netns: Netns, values: Readonly<Record<string, string>>): void {
    const entries = Object.entries(values);
    if (entries.length === 0) return;
    this.#namespaces.inside(netns, () => {
      for (const [key, value] of entries) writeSysctl(key, value);
    });
  }

  sysctl(netns: Netns, key: string): string | undefined {
    return this.#namespaces.inside(netns, () => readSysctl(key));
  }

  acceptedConnections(netns: Netns): number {
    if (!this.#namespaces.exists(netns)) return 0;
    return this.#namespaces.inside(netns, acceptedConnections);
  }

  receivedPackets(netns: Netns, devices: readonly string[]): number {
    if (!this.#namespaces.exists(netns)) return 0;
    return this.#namespaces.inside(netns, () => receivedPackets(devices));
  }

  connectedPeers(netns: Netns, addresses: readonly string[], ports: readonly number[]): string[] {
    if (!this.#namespaces.exists(netns)) return [];
    return this.#namespaces.inside(netns, () => connectedPeers(addresses, ports));
  }

  tcpConnections(netns: Netns, which: 'busy' | 'all'): Connection[] {
    if (!this.#namespaces.exists(netns)) return [];
    return this.#namespaces.inside(netns, () => tcpConnections(which));
  }

  nft(netns: Netns, script: RuleText): Promise<void> {
    return this.#nft.run(netns, script);
  }

  forwardingDigest(netns: Netns): string {
    return this.#iptables.digest(netns);
  }

  acceptForwarding(netns: Netns, devices: readonly string[], accept: boolean) {
    return this.#iptables.acceptForwarding(netns, devices, accept);
  }

  firewallChanges(namespaces: readonly Netns[]): readonly Netns[] {
    const changed = new Set([...this.#nftChanges.read(namespaces), ...this.#nft.own.takeMixed()]);
    if (namespaces.includes(HOST) && this.#iptables.hasLegacyChanged()) changed.add(HOST);
    return namespaces.filter((netns) => changed.has(netns));
  }

  droppingChains(netns: Netns, arrivals: readonly HookedPacket[]): readonly (readonly string[])[] {
    return this.#nft.droppingChains(netns, arrivals);
  }

  nftTables(netns: Netns): readonly string[] {
    return this.#nft.tables(netns);
  }

  nftTable(netns: Netns, name: string): Promise<TableState | undefined> {
    return this.#nft.table(netns, name);
  }

  nftCounts(netns: Netns, table: string): ReadonlyMap<string, number> {
    return this.#nft.counts(netns, table);
  }

  removeNftTable(netns: Netns, name: string): Promise<void> {
    return this.#nft.removeTable(netns, name);
  }

  nftOrdersMarks(): Promise<boolean> {
    return this.#nft.ordersMarks();
  }

  nftElements(netns: Netns, table: string, map: string, kind?: 'map' | 'set') {
    return this.#nft.elements(netns, table, map, kind);
  }

  nftAddresses(netns: Netns, table: string, set: string): string[] {
    return this.#nft.addresses(netns, table, set);
  }

  hasIpvs(): boolean {
    return this.#ipvs.isPossible;
  }

  ipvs(netns: Netns): readonly IpvsService[] {
    return this.#ipvs.services(netns);
  }

  applyIpvs(netns: Netns, ops: readonly IpvsOp[]): Promise<void> {
    return this.#ipvs.apply(netns, ops);
  }

  deleteFlows(netns: Netns, filters: readonly FlowFilter[]): Promise<void> {
    return this.#flows.delete(netns, filters);
  }

  deleteUntranslatedFlows(netns: Netns): Promise<void> {
    return this.#flows.deleteUntranslated(netns);
  }

  datagramTargets(netns: Netns): Promise<ReadonlySet<string>> {
    return this.#flows.datagramTargets(netns);
  }

  openConnections(netns: Netns): Promise<readonly OpenConnection[]> {
    return this.#flows.openConnections(netns);
  }

  openSocket(
    netns: Netns,
    init: { protocol: L4Protocol | 'icmp'; address: string; port: number; ignoresPmtu?: boolean },
  ): { fd: number; port: number } {
    return this.#namespaces.inside(netns, () => openSocket(init));
  }

  reservePort(netns: Netns, protocol: L4Protocol, address: string, port: number): PortReservation {
    return this.#namespaces.inside(netns, () => reservePort(protocol, address, port));
  }

  listeners(netns: Netns): readonly Listener[] {
    return this.#namespaces.inside(netns, listeners);
  }

  connectionsTo(netns: Netns, address: string, port: number): number {
    return this.#namespaces.inside(netns, () => connectionsTo(address, port));
  }

  nextHop(netns: Netns, address: string, flow?: Flow): NextHop {
    return this.#namespaces.inside(netns, () => nextHop(address, flow));
  }

  watchPackets(netns: Netns, init: { vxlanPort: number }): Promise<PacketWatch> {
    return this.#watches.begin(netns, { ...init, links: this.links(netns) });
  }

  dropCounts(netns: Netns): Promise<readonly DropCount[]> {
    return dropCounts({ namespaces: this.#namespaces, programs: this.#programs }, netns);
  }

  portOwner(netns: Netns, protocol: L4Protocol, port: number): string | undefined {
    return this.#namespaces.inside(netns, () => portOwner(protocol, port));
  }

  async #paced<T>(netns: Netns, read: (socket: NetlinkSocket) => Steps<T>): Promise<T> {
    const socket = this.#namespaces.inside(netns, () => new NetlinkSocket());
    try {
      return await paced(read(socket));
    } finally {
      socket.close();
    }
  }

  #socket<T>(netns: Netns, use: (socket: NetlinkSocket) => T): T {
    return this.#namespaces.inside(netns, () => {
      const socket = new NetlinkSocket();
      try {
        return use(socket);
      } finally {
        socket.close();
      }
    });
  }
}
