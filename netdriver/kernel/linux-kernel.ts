import { closeSync } from 'node:fs';
import { paced, type Steps, unpaced } from '../base/steps.ts';
import type { FlowFilter } from './conntrack/arguments.ts';
import { ConnectionTracker } from './conntrack/connection-tracker.ts';
import { describe } from './describe.ts';
import { dropCounts } from './drop-counts.ts';
import type { EspState, IpsecOp, WireguardOp, WireguardState } from './encryption.ts';
import { Ipsec } from './ipsec.ts';
import { Iptables } from './iptables/iptables.ts';
import { Ipvs } from './ipvs.ts';
import { Namespaces, type NamespacesInit } from './namespaces.ts';
import { ChangeFeed, nftablesChanges, peerChanges, routeChanges } from './netlink/changes.ts';
import type { NetlinkRequest } from './netlink/message.ts';
import { readLinks, readPeerEntries, readState } from './netlink/namespace-state.ts';
import { OwnEntries } from './netlink/own-entries.ts';
import { deleteLinkRequest, requestsOf } from './netlink/requests.ts';
import { NetlinkSocket } from './netlink/socket.ts';
import { Nft } from './nftables/nft.ts';
import { PacketWatches } from './nftables/packet-watch.ts';
import type { RuleText } from './nftables/rule-text.ts';
import type { TableState } from './nftables/table-state.ts';
import { ProgramRunner } from './process/programs.ts';
import { acceptedConnections, connectionsTo, listeners } from './sockets/listeners.ts';
import { nextHop } from './sockets/next-hop.ts';
import { portOwner } from './sockets/port-owner.ts';
import { openSocket, reservePort } from './sockets/sockets.ts';
import { findInterface, interfaceIndex, interfaceName } from './syscalls.ts';
import { readSysctl, writeSysctl } from './sysctls.ts';
import {
  type DropCount,
  type Flow,
  HOST,
  type HookedPacket,
  type IpvsOp,
  type IpvsService,
  isKernelError,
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
} from './types.ts';
import { WireguardKeys } from './wireguard.ts';

/** Not there (any more), which is what a removal wants. */
const GONE = ['ENODEV', 'ENOENT', 'ESRCH', 'EADDRNOTAVAIL', 'EEXIST'];

/** Bounds the time for which a batch is encoded without yielding. */
const BATCH_OPS_MAX = 64;

/** The real thing. Needs CAP_SYS_ADMIN and CAP_NET_ADMIN. */
export class LinuxKernel implements Kernel {
  readonly #namespaces: Namespaces;
  readonly #programs = new ProgramRunner();
  readonly #nft: Nft;
  readonly #iptables: Iptables;
  readonly #watches: PacketWatches;
  readonly #nftChanges: ChangeFeed;
  readonly #deviceChanges: ChangeFeed;
  readonly #peerChanges: ChangeFeed;
  readonly #ownEntries = new OwnEntries();
  readonly #ipsec: Ipsec;
  readonly #wireguard: WireguardKeys;
  readonly #ipvs: Ipvs;
  readonly #flows: ConnectionTracker;

  constructor(init: NamespacesInit = {}) {
    this.#namespaces = new Namespaces(init);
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
    return this.#apply(netns, ops, []);
  }

  async tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    try {
      await this.#apply(netns, ops, GONE);
    } catch (error) {
      if (!isKernelError(error, 'ENOENT')) throw error;
    }
  }

  async deleteLinks(netns: Netns, names: readonly string[]): Promise<void> {
    if (names.length === 0 || !this.#namespaces.exists(netns)) return;
    const opened = this.#namespaces.inside(netns, () => ({
      socket: new NetlinkSocket(),
      links: names.flatMap((name) => existingLink(name)),
    }));
    try {
      for (const { name, index } of opened.links) {
        try {
          await opened.socket.request(deleteLinkRequest(index), `deleting ${name}`);
        } catch (error) {
          if (!isKernelError(error, ...GONE)) throw error;
        }
      }
    } finally {
      opened.socket.close();
    }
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

  state(netns: Netns): NamespaceState {
    return this.#socket(netns, (socket) => unpaced(readState(socket)));
  }

  pacedState(netns: Netns): Promise<NamespaceState> {
    return this.#paced(netns, readState);
  }

  peerEntries(netns: Netns, dev: string): PeerEntries {
    return this.#socket(netns, (socket) => unpaced(readPeerEntries(socket, interfaceIndex(dev))));
  }

  async pacedPeerEntries(netns: Netns, dev: string): Promise<PeerEntries> {
    const index = this.#namespaces.inside(netns, () => interfaceIndex(dev));
    return this.#paced(netns, (socket) => readPeerEntries(socket, index));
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

  nftElements(netns: Netns, table: string, map: string) {
    return this.#nft.elements(netns, table, map);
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

  openSocket(
    netns: Netns,
    init: { protocol: L4Protocol | 'icmp'; address: string; port: number },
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

  /**
   * Names are looked up one operation after the other, since an earlier one may have made what a
   * later one names; descriptors of other namespaces are opened first, in the host's view.
   */
  async #apply(netns: Netns, ops: readonly LinkOp[], forgiven: readonly string[]): Promise<void> {
    if (ops.length === 0) return;
    if (ops.length <= BATCH_OPS_MAX && ops.every(isBatchable))
      return this.#applyBatch(netns, ops, forgiven);
    const open = new Map<Netns, number>();
    let socket: NetlinkSocket | undefined;
    try {
      for (const name of [netns, ...ops.flatMap(otherNamespaces)]) {
        if (!open.has(name)) open.set(name, this.#namespaces.open(name));
      }
      const fd = open.get(netns) ?? -1;
      const lookup = { index: interfaceIndex, netns: (name: string) => open.get(name) ?? -1 };
      socket = this.#namespaces.enter(fd, () => new NetlinkSocket());
      for (const op of ops) {
        try {
          this.#ownEntries.add(netns, op);
          const requests = requestsOf(op, lookup);
          for (;;) {
            const { done, value } = this.#namespaces.enter(fd, () => requests.next());
            if (done) break;
            await socket.request(value, describeIn(netns, op));
          }
        } catch (error) {
          if (forgiven.length === 0 || !isKernelError(error, ...forgiven)) throw error;
        }
      }
    } finally {
      socket?.close();
      for (const fd of open.values()) closeSync(fd);
    }
  }

  /** Sends all requests in one round trip. Later ones are made even if an earlier one fails. */
  async #applyBatch(
    netns: Netns,
    ops: readonly LinkOp[],
    forgiven: readonly string[],
  ): Promise<void> {
    const lookup = { index: interfaceIndex, netns: () => -1 };
    const isForgiven = (error: unknown) => forgiven.length > 0 && isKernelError(error, ...forgiven);
    const batch: { op: LinkOp; request: NetlinkRequest }[] = [];
    const socket = this.#namespaces.inside(netns, () => {
      for (const op of ops) {
        try {
          this.#ownEntries.add(netns, op);
          for (const request of requestsOf(op, lookup)) batch.push({ op, request });
        } catch (error) {
          if (!isForgiven(error)) throw error;
        }
      }
      return new NetlinkSocket();
    });
    try {
      const errors = await socket.requests(
        batch.map(({ request }) => request),
        (index) => describeIn(netns, batch[index]?.op as LinkOp),
      );
      const failure = errors.find((error) => error && !isForgiven(error));
      if (failure) throw failure;
    } finally {
      socket.close();
    }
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

/** Configures an existing device, so its lookups do not depend on earlier operations. */
function isBatchable(op: LinkOp): boolean {
  if (op.op === 'set-link') return op.up === true && !op.master;
  return ['add-address', 'add-ndp-proxy', 'set-route', 'set-neighbour', 'set-fdb'].includes(op.op);
}

function describeIn(netns: Netns, op: LinkOp): string {
  return `${describe(op)}${netns ? ` in ${netns}` : ''}`;
}

function otherNamespaces(op: LinkOp): string[] {
  if (op.op === 'add-veth') return [op.peer.netns];
  return op.op === 'add-vxlan' || op.op === 'add-wireguard' ? [op.netns] : [];
}

function existingLink(name: string): { name: string; index: number }[] {
  const index = findInterface(name);
  return index === undefined ? [] : [{ name, index }];
}
