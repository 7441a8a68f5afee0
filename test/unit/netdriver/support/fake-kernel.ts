import assert from 'node:assert/strict';
import type {
  EspState,
  IpsecOp,
  WireguardOp,
  WireguardState,
} from '../../../../netdriver/kernel/encryption.ts';
import type { TableState } from '../../../../netdriver/kernel/nftables/table-state.ts';
import {
  type DropCount,
  HOST,
  type IpvsOp,
  type IpvsService,
  type Kernel,
  KernelError,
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
} from '../../../../netdriver/kernel/types.ts';
import { publicKeyOf } from '../../../../netdriver/overlay/wireguard-plan.ts';
import { FakeDevices, FakeNamespace } from './fake-devices.ts';

/**
 * A kernel in memory. Every call that could fail may be told to: `failAt` counts calls down and
 * throws at zero.
 */
export class FakeKernel implements Kernel {
  readonly #devices = new FakeDevices();
  readonly namespaces = this.#devices.namespaces;
  readonly reserved = new Set<string>();
  calls = 0;
  failAt: number | undefined;
  #sockets = 0;

  netnsPath(name: Netns): string {
    return `/run/netns/${name}`;
  }

  hasNetns(name: Netns): boolean {
    return this.namespaces.has(name);
  }

  netnsNames(): readonly Netns[] {
    return [...this.namespaces.keys()].filter((name) => name !== HOST);
  }

  async createNetns(name: Netns): Promise<void> {
    this.#step('createNetns');
    if (this.namespaces.has(name)) throw new KernelError('EEXIST', name);
    this.namespaces.set(name, new FakeNamespace());
  }

  removeNetns(name: Netns): void {
    const gone = this.namespaces.get(name);
    for (const link of gone?.links.keys() ?? []) this.#devices.deleteLink(name, link);
    this.namespaces.delete(name);
  }

  restoreNetns(): boolean {
    return false;
  }

  async apply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    for (const op of ops) {
      this.#step(op.op);
      this.#apply(netns, op);
    }
  }

  async tryApply(netns: Netns, ops: readonly LinkOp[]): Promise<void> {
    for (const op of ops) {
      try {
        this.#apply(netns, op);
      } catch (error) {
        if (!(error instanceof KernelError)) throw error;
      }
    }
  }

  async deleteLinks(netns: Netns, names: readonly string[]): Promise<void> {
    for (const name of names) this.#devices.deleteLink(netns, name);
  }

  hasLink(netns: Netns, name: string): boolean {
    return this.#devices.get(netns).links.has(name);
  }

  linkName(netns: Netns, index: number): string | undefined {
    return this.links(netns).find((link) => link.index === index)?.name;
  }

  links(netns: Netns): readonly Link[] {
    return this.#devices.links(netns);
  }

  state(netns: Netns): NamespaceState {
    return this.#devices.state(netns);
  }

  peerEntries(netns: Netns, dev: string): PeerEntries {
    return this.#devices.peerEntries(netns, dev);
  }

  routes(netns: Netns) {
    const { routes, ipv6 } = this.state(netns);
    return [...routes, ...ipv6.routes];
  }

  async pacedState(netns: Netns): Promise<NamespaceState> {
    return this.state(netns);
  }

  async pacedPeerEntries(netns: Netns, dev: string): Promise<PeerEntries> {
    return this.peerEntries(netns, dev);
  }

  /** Any change counts, until `deviceChanges` is asked. */
  peerChanges(namespaces: readonly Netns[]): readonly Netns[] {
    return namespaces.filter((name) => this.#devices.changed.has(name));
  }

  deviceChanges(namespaces: readonly Netns[]): readonly Netns[] {
    return namespaces.filter((name) => this.#devices.changed.delete(name));
  }

  /** As a kernel without ESP, unless a test gives it some. */
  ipsec: { states: EspState[]; policies: Map<string, number | undefined> } | undefined;

  async applyIpsec(ops: readonly IpsecOp[]): Promise<void> {
    const { ipsec } = this;
    if (!ipsec) throw new KernelError('EPROTONOSUPPORT', 'there is no ESP');
    for (const op of ops) {
      if (op.op === 'set-policy') ipsec.policies.set(`${op.direction} ${op.port}`, op.reqid);
      if (op.op === 'del-policy') ipsec.policies.delete(`${op.direction} ${op.port}`);
      if (!('spi' in op)) continue;
      const { destination, spi } = op;
      const others = ipsec.states.filter((s) => s.destination !== destination || s.spi !== spi);
      if (op.op === 'add-state') {
        if (others.length < ipsec.states.length) throw new KernelError('EEXIST', destination);
        others.push({ destination, spi, reqid: op.reqid });
      }
      ipsec.states = others;
    }
  }

  sourcePolicies(): never {
    throw new KernelError('EPROTONOSUPPORT', 'there is no XFRM');
  }

  espStates(): readonly EspState[] {
    return this.ipsec?.states ?? [];
  }

  /** As a kernel without WireGuard, unless a test gives it some: what its one device knows. */
  wireguardState: WireguardState | undefined;

  hasWireguard(): boolean {
    return this.wireguardState !== undefined;
  }

  wireguard(netns: Netns, device: string): WireguardState {
    this.#devices.link(netns, device);
    assert.ok(this.wireguardState);
    return this.wireguardState;
  }

  async applyWireguard(netns: Netns, device: string, ops: readonly WireguardOp[]): Promise<void> {
    for (const op of ops) {
      const { key, port, peers } = this.wireguard(netns, device);
      if (op.op === 'set-identity') {
        this.wireguardState = {
          key: publicKeyOf(op.privateKey).toString('base64'),
          port: op.port,
          peers,
        };
        continue;
      }
      const others = peers.filter((peer) => peer.key !== op.key);
      const added = op.op === 'set-peer' ? [{ key: op.key, address: op.address, agreedAt: 0 }] : [];
      this.wireguardState = { key, port, peers: [...others, ...added] };
    }
  }

  setSysctls(netns: Netns, values: Readonly<Record<string, string>>): void {
    this.#step('setSysctls');
    this.#devices.changed.add(netns);
    for (const [key, value] of Object.entries(values))
      this.#devices.get(netns).sysctls.set(key, value);
  }

  /** By namespace. */
  readonly clients = new Map<Netns, number>();

  receivedPackets(netns: Netns): number {
    return this.acceptedConnections(netns);
  }

  acceptedConnections(netns: Netns): number {
    return this.clients.get(netns) ?? 0;
  }

  sysctl(netns: Netns, key: string): string | undefined {
    return this.#devices.get(netns).sysctls.get(key);
  }

  async nft(netns: Netns, script: string): Promise<void> {
    await Promise.resolve();
    // Removals never fail: with them an undo could not be told from what it undoes.
    if (script.includes('add rule') || script.includes('add element')) this.#step('nft');
    this.#devices.get(netns).nft.run(script);
  }

  readonly accepted = new Set<string>();

  async acceptForwarding(
    _netns: Netns,
    devices: readonly string[],
    accept: boolean,
  ): Promise<readonly string[]> {
    if (accept) this.#step('acceptForwarding');
    const changed = devices.filter((device) => this.accepted.has(device) !== accept);
    for (const device of changed) {
      if (accept) this.accepted.add(device);
      else this.accepted.delete(device);
    }
    return changed;
  }

  droppingChains(): readonly string[][] {
    return [];
  }

  forwardingDigest(): string {
    return [...this.accepted].join();
  }

  /** What the next `firewallChanges` says. */
  readonly firewallChanged: Netns[] = [];

  firewallChanges(): readonly Netns[] {
    return this.firewallChanged.splice(0);
  }

  nftTables(netns: Netns): readonly string[] {
    return [...this.#devices.get(netns).nft.tables.keys()];
  }

  async nftTable(netns: Netns, name: string): Promise<TableState | undefined> {
    return this.#devices.get(netns).nft.table(name);
  }

  nftAddresses(): string[] {
    return [];
  }

  nftCounts(): ReadonlyMap<string, number> {
    return new Map();
  }

  async removeNftTable(netns: Netns, name: string): Promise<void> {
    this.#devices.get(netns).nft.tables.delete(name);
  }

  async nftOrdersMarks(): Promise<boolean> {
    return false;
  }

  async nftElements(netns: Netns, table: string, map: string) {
    const elements =
      this.#devices.get(netns).nft.tables.get(table)?.maps.get(map)?.elements ?? new Map();
    return [...elements].map(([key, value]) => ({
      key: key.split(' . '),
      value: value.split(' . '),
    }));
  }

  /** As a kernel without IPVS. */
  hasIpvs(): boolean {
    return false;
  }

  ipvs(): readonly IpvsService[] {
    return [];
  }

  async applyIpvs(_: Netns, ops: readonly IpvsOp[]): Promise<void> {
    assert.deepEqual(ops, []);
  }

  async deleteFlows(): Promise<void> {}

  async deleteUntranslatedFlows(): Promise<void> {}

  async openConnections(): Promise<never[]> {
    return [];
  }

  async datagramTargets(): Promise<ReadonlySet<string>> {
    return new Set();
  }

  openSocket(): { fd: number; port: number } {
    this.#step('openSocket');
    this.#sockets += 1;
    return { fd: -1, port: 20_000 + this.#sockets };
  }

  reservePort(
    _netns: Netns,
    protocol: L4Protocol,
    _address: string,
    port: number,
  ): PortReservation {
    this.#step('reservePort');
    const key = `${protocol} ${port}`;
    if (this.reserved.has(key)) throw new KernelError('EADDRINUSE', key);
    this.reserved.add(key);
    return { port, release: () => this.reserved.delete(key) };
  }

  listeners(): readonly Listener[] {
    return [];
  }

  tcpConnections(): [] {
    return [];
  }

  connectedPeers(): string[] {
    return [];
  }

  connectionsTo(): number {
    return 0;
  }

  nextHop(_netns: Netns, address: string): NextHop {
    throw new KernelError('ENETUNREACH', `a route to ${address}`);
  }

  /** By namespace. */
  readonly drops = new Map<Netns, readonly DropCount[]>();

  async dropCounts(netns: Netns): Promise<readonly DropCount[]> {
    return this.drops.get(netns) ?? [];
  }

  async watchPackets(): Promise<PacketWatch> {
    return { end: async () => [] };
  }

  portOwner(): string | undefined {
    return undefined;
  }

  #step(what: string): void {
    this.calls += 1;
    if (this.failAt !== undefined && this.failAt-- === 0) {
      this.failAt = undefined;
      throw new KernelError('EIO', `told to fail at ${what}`);
    }
  }

  #apply(netns: Netns, op: LinkOp): void {
    if (op.op === 'add-wireguard') this.wireguardState = { key: '', port: 0, peers: [] };
    this.#devices.apply(netns, op);
  }
}
