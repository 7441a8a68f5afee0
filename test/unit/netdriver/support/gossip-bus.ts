import type { SwarmIdentity } from '../../../../netdriver/base/types.ts';
import type {
  GossipApi,
  GossipChange,
  GossipMember,
  GossipTable,
  GossipTableEntry,
} from '../../../../netdriver/gossip/types.ts';

type RowListener = (networkId: string, changes: readonly GossipChange[]) => void;
type MemberListener = (nodeId: string, alive: boolean) => void;

interface BusRow extends GossipTableEntry {
  readonly networkId: string;
  readonly table: GossipTable;
}

/** Gossip between nodes of one process: what one writes, the others see in a later turn. */
export class GossipBus {
  readonly #nodes = new Set<BusGossip>();
  /** Ids of the nodes of the swarm: those that are here, and those that went without a word. */
  readonly memberIds = new Set<string>();
  /** By owner. */
  readonly #rows = new Map<string, Map<string, BusRow>>();
  readonly #dead = new Set<string>();
  /** While deaf, nodes have their own rows only: the first exchange is still to come. */
  isDeaf = false;
  heard: Promise<void> = Promise.resolve();
  #hear: () => void = () => {};

  node(): GossipApi {
    return new BusGossip(this);
  }

  deafen(): void {
    this.isDeaf = true;
    this.heard = new Promise((resolve) => {
      this.#hear = resolve;
    });
  }

  hear(): void {
    this.isDeaf = false;
    this.#hear();
    for (const row of this.#shown()) this.announce(row, row.value);
  }

  /** Hides the node's rows from the others, as if it had failed; or shows them again. */
  setAlive(nodeId: string, alive: boolean): void {
    if (alive) this.#dead.delete(nodeId);
    else this.#dead.add(nodeId);
    for (const row of this.#of(nodeId)) this.announce(row, alive ? row.value : undefined);
    // As in real gossip, a node's entries hide and show together with its state.
    for (const node of this.#nodes) node.deliver();
    for (const node of this.#nodes) node.notifyMember(nodeId, alive);
  }

  isAlive(nodeId: string): boolean {
    return !this.#dead.has(nodeId);
  }

  nodes(): readonly BusGossip[] {
    return [...this.#nodes];
  }

  enter(node: BusGossip, nodeId: string): void {
    this.#nodes.add(node);
    this.memberIds.add(nodeId);
  }

  exit(node: BusGossip, nodeId: string, leave: boolean): void {
    this.#nodes.delete(node);
    if (!leave) return;
    this.memberIds.delete(nodeId);
    for (const row of this.#of(nodeId)) this.delete(row);
  }

  write(row: BusRow): void {
    this.#rows.set(row.owner, (this.#rows.get(row.owner) ?? new Map()).set(keyOf(row), row));
    if (this.isAlive(row.owner)) this.announce(row, row.value);
  }

  delete(row: Pick<BusRow, 'networkId' | 'table' | 'key' | 'owner'>): void {
    if (this.#rows.get(row.owner)?.delete(keyOf(row))) this.announce(row, undefined);
  }

  rows(networkId: string, table: GossipTable): BusRow[] {
    return this.#shown().filter((row) => row.networkId === networkId && row.table === table);
  }

  #of(owner: string): BusRow[] {
    return [...(this.#rows.get(owner)?.values() ?? [])];
  }

  #shown(): BusRow[] {
    return [...this.#rows.keys()].flatMap((owner) => (this.isAlive(owner) ? this.#of(owner) : []));
  }

  announce(
    row: Pick<BusRow, 'networkId' | 'table' | 'key' | 'owner'>,
    value: Uint8Array | undefined,
  ): void {
    for (const node of this.#nodes) node.notify(row, value);
  }
}

class BusGossip implements GossipApi {
  readonly #bus: GossipBus;
  readonly #listeners = new Set<RowListener>();
  readonly #memberListeners = new Set<MemberListener>();
  readonly #queued = new Map<string, GossipChange[]>();
  readonly networks = new Set<string>();
  identity: SwarmIdentity | undefined;

  constructor(bus: GossipBus) {
    this.#bus = bus;
  }

  async start(identity: SwarmIdentity): Promise<void> {
    this.identity = identity;
    this.#bus.enter(this, identity.nodeId);
  }

  async stop({ leave }: { leave: boolean } = { leave: true }): Promise<void> {
    if (this.identity === undefined) return;
    this.#bus.exit(this, this.#self(), leave);
    this.networks.clear();
    this.identity = undefined;
  }

  setPeers(): void {}

  checkDataPathWith(): void {}

  warnings(): string[] {
    return [];
  }

  joinNetwork(networkId: string): void {
    this.#self();
    this.networks.add(networkId);
    for (const table of ['endpoints', 'peers'] as const) {
      for (const row of this.#bus.rows(networkId, table)) this.notify(row, row.value);
    }
  }

  leaveNetwork(networkId: string): void {
    const owner = this.#self();
    for (const table of ['endpoints', 'peers'] as const) {
      for (const row of this.#bus.rows(networkId, table)) {
        if (row.owner === owner) this.#bus.delete(row);
      }
    }
    this.networks.delete(networkId);
  }

  synced(): Promise<void> {
    return this.#bus.heard;
  }

  put(networkId: string, table: GossipTable, key: string, value: Uint8Array): void {
    if (!this.networks.has(networkId)) throw new Error(`network ${networkId} was not joined`);
    this.#bus.write({ networkId, table, key, value, owner: this.#self() });
  }

  expedite(): void {}

  remove(networkId: string, table: GossipTable, key: string): void {
    this.#bus.delete({ networkId, table, key, owner: this.#self() });
  }

  rows(networkId: string, table: GossipTable): readonly GossipTableEntry[] {
    if (!this.networks.has(networkId)) return [];
    const rows = this.#bus.rows(networkId, table);
    return this.#bus.isDeaf ? rows.filter((row) => row.owner === this.#self()) : rows;
  }

  subscribe(listener: RowListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  networkPeers(networkId: string): readonly { nodeId: string; ip: string }[] {
    return this.#bus
      .nodes()
      .flatMap(({ identity, networks }) =>
        identity && networks.has(networkId)
          ? [{ nodeId: identity.nodeId, ip: identity.advertiseAddr }]
          : [],
      );
  }

  members(): readonly GossipMember[] {
    const ids = [...this.#bus.memberIds];
    return ids.map((nodeId) => ({ nodeId, alive: this.#bus.isAlive(nodeId) }));
  }

  onMembers(listener: MemberListener): () => void {
    this.#memberListeners.add(listener);
    return () => this.#memberListeners.delete(listener);
  }

  notify(
    row: Pick<BusRow, 'networkId' | 'table' | 'key' | 'owner'>,
    value: Uint8Array | undefined,
  ): void {
    const { networkId, table, key, owner } = row;
    const isOwn = owner === this.identity?.nodeId;
    if (!this.networks.has(networkId) || (this.#bus.isDeaf && !isOwn)) return;
    const changes = this.#queued.get(networkId) ?? [];
    this.#queued.set(networkId, changes);
    changes.push({ table, key, owner, value });
    if (isOwn) this.deliver();
    else if (changes.length === 1) setImmediate(() => this.deliver());
  }

  deliver(): void {
    for (const [networkId, changes] of [...this.#queued]) {
      this.#queued.delete(networkId);
      if (!this.networks.has(networkId)) continue;
      for (const listener of this.#listeners) listener(networkId, changes);
    }
  }

  notifyMember(nodeId: string, alive: boolean): void {
    for (const listener of this.#memberListeners) listener(nodeId, alive);
  }

  #self(): string {
    if (!this.identity) throw new Error('gossip was not started');
    return this.identity.nodeId;
  }
}

function keyOf(row: Pick<BusRow, 'networkId' | 'table' | 'key' | 'owner'>): string {
  return `${row.networkId} ${row.table} ${row.owner} ${row.key}`;
}
