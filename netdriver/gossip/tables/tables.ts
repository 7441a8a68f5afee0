import { append } from '../../../common/base/group-by.ts';
import type { NetworkDigest } from '../../../proto/gen/swarm/gossip.ts';
import { ENTRY_COST_BYTES, OWNER_BYTES_MAX, SYNC_ENTRIES_BYTES } from '../constants.ts';
import type { GossipChange, GossipTable, GossipTableEntry } from '../types.ts';
import type { Entry } from './entry.ts';
import { type Buckets, HashTree } from './hash-tree.ts';

/** Changes by network. */
export type Changes = ReadonlyMap<string, readonly GossipChange[]>;

export interface TablesComponents {
  readonly membership: {
    /** Lower versions of the owner's rows on this network are void. */
    validFrom(owner: string, networkId: string): number;
  };
  /** Signs a row of this node. */
  readonly seal: (row: Omit<Entry, 'sealed'>) => Entry;
}

export interface TablesInit {
  readonly selfId: string;
  /** Wall clock in milliseconds: what a node writes after a restart is above what it wrote before. */
  readonly startTime: number;
}

interface Selection {
  readonly ownOnly: boolean;
  readonly buckets?: Buckets;
}

/** Owner, then table and key: nobody's row can be in the place of another's. */
type Rows = Map<string, Map<string, Entry>>;

/**
 * The replicated rows of the networks that this node has. Only its owner writes a row, and of several
 * writes the one with the highest version counts. Rows of hidden owners are kept and exchanged, but do
 * not show. Whether a row is its owner's is for the caller to know.
 */
export class Tables {
  readonly #components: TablesComponents;
  readonly #selfId: string;
  readonly #networks = new Map<string, Rows>();
  readonly #trees = new Map<string, HashTree>();
  readonly #hidden = new Set<string>();
  /** What the rows of an owner cost, in bytes. */
  readonly #costs = new Map<string, number>();
  /** Versions of this node's rows and statements: nobody else can push them. */
  #version: number;

  constructor(components: TablesComponents, { selfId, startTime }: TablesInit) {
    this.#components = components;
    this.#selfId = selfId;
    this.#version = startTime;
  }

  /** For the next row or statement of this node. */
  nextVersion(): number {
    this.#version += 1;
    return this.#version;
  }

  /** Something that this node signed, maybe in an earlier life, has this version. */
  witnessOwn(version: number): void {
    this.#version = Math.max(this.#version, version);
  }

  has(networkId: string): boolean {
    return this.#networks.has(networkId);
  }

  joined(): readonly string[] {
    return [...this.#networks.keys()].sort();
  }

  join(networkId: string): boolean {
    if (this.#networks.has(networkId)) return false;
    this.#networks.set(networkId, new Map());
    this.#trees.set(networkId, new HashTree());
    return true;
  }

  /** Forgets the network. What this node says next of itself voids its rows there. */
  leave(networkId: string): void {
    for (const rows of this.#networks.get(networkId)?.values() ?? []) {
      for (const row of [...rows.values()]) this.#drop(row);
    }
    this.#networks.delete(networkId);
    this.#trees.delete(networkId);
  }

  put(networkId: string, table: GossipTable, key: string, value: Uint8Array): Entry {
    if (!this.has(networkId)) throw new Error(`network ${networkId} has not been joined`);
    return this.#write({ networkId, table, key, value, deleting: false });
  }

  /** The tombstone; undefined when this node has no such row. */
  remove(networkId: string, table: GossipTable, key: string): Entry | undefined {
    const row = this.#networks.get(networkId)?.get(this.#selfId)?.get(rowId({ table, key }));
    return row && !row.deleting ? this.#bury(row) : undefined;
  }

  /** Writes the living rows of this node again as they are, with new versions. */
  renew(networkId: string): Entry[] {
    const own = [...(this.#networks.get(networkId)?.get(this.#selfId)?.values() ?? [])];
    return own.filter((row) => !row.deleting).map((row) => this.#write(row));
  }

  rows(networkId: string, table: GossipTable): GossipTableEntry[] {
    const shown: Entry[] = [];
    for (const [owner, rows] of this.#networks.get(networkId) ?? []) {
      if (this.#hidden.has(owner)) continue;
      for (const row of rows.values()) if (row.table === table && !row.deleting) shown.push(row);
    }
    return shown;
  }

  /** Whether a genuine row would change something here. */
  isNews(row: Entry): boolean {
    const rows = this.#networks.get(row.networkId);
    if (!rows || row.version < this.#components.membership.validFrom(row.owner, row.networkId)) {
      return false;
    }
    const stored = rows.get(row.owner)?.get(rowId(row));
    return !stored || isNewer(row, stored);
  }

  /** Whether the owner may keep one more row like this. */
  isWithinQuota(row: Entry): boolean {
    const stored = this.#networks.get(row.networkId)?.get(row.owner)?.get(rowId(row));
    const cost = (this.#costs.get(row.owner) ?? 0) - (stored ? costOf(stored) : 0) + costOf(row);
    return cost <= OWNER_BYTES_MAX;
  }

  /** Takes news from another node. */
  accept(row: Entry): GossipChange | undefined {
    const stored = this.#networks.get(row.networkId)?.get(row.owner)?.get(rowId(row));
    // Its owner wrote it anew as it was.
    if (stored && isSame(stored.value, row.value)) row.value = stored.value;
    this.#keep(row);
    if (this.#hidden.has(row.owner)) return undefined;
    const showed = stored && !stored.deleting ? stored.value : undefined;
    const shows = row.deleting ? undefined : row.value;
    return isSame(showed, shows) ? undefined : changeOf(row, shows);
  }

  /**
   * What others hold in our name from before a restart yields to what we say now. The result is to be
   * sent out.
   */
  correct(theirs: Entry): Entry | undefined {
    this.witnessOwn(theirs.version);
    const ours = this.#networks.get(theirs.networkId)?.get(this.#selfId)?.get(rowId(theirs));
    if (ours && !ours.deleting) return this.#write(ours);
    if (!theirs.deleting) return this.#bury(theirs);
    this.#keep(theirs);
    return undefined;
  }

  /** Hides or shows all rows of a node. */
  setHidden(owner: string, hidden: boolean): Changes {
    const changes = new ChangeList();
    if (this.#hidden.has(owner) === hidden) return changes.byNetwork;
    if (hidden) this.#hidden.add(owner);
    else this.#hidden.delete(owner);
    for (const row of this.#of(owner)) {
      if (!row.deleting) changes.add(row.networkId, changeOf(row, hidden ? undefined : row.value));
    }
    return changes.byNetwork;
  }

  /** Drops what has become void of an owner's rows. */
  dropVoid(owner: string): Changes {
    const { membership } = this.#components;
    return this.#dropAll(owner, (row) => row.version < membership.validFrom(owner, row.networkId));
  }

  /** Drops a single row. */
  expel(row: Entry): Changes {
    return this.#dropAll(row.owner, (other) => other === row);
  }

  /** Forgets a node: it is no member any more, or proves what it writes with another key. */
  forget(owner: string): Changes {
    const changes = this.#dropAll(owner, () => true);
    this.#hidden.delete(owner);
    return changes;
  }

  treeOf(networkId: string): HashTree | undefined {
    return this.#trees.get(networkId);
  }

  digest(networkIds: readonly string[] = this.joined(), buckets?: Buckets): NetworkDigest[] {
    return [...new Set(networkIds)].flatMap((networkId) => {
      const owners = this.#trees.get(networkId)?.owners(buckets);
      return owners ? [{ networkId, owners }] : [];
    });
  }

  /**
   * The rows that somebody with this digest lacks, or has otherwise than we. What does not fit into
   * SYNC_ROWS_BYTES waits for the next time, and `more` says so. Owners with few rows come first: nobody
   * can keep the others' rows back by having many.
   */
  missingIn(digest: readonly NetworkDigest[], which: Selection) {
    // Who names a network a thousand times does not get it a thousand times.
    const asked = new Map(digest.map((theirs) => [theirs.networkId, theirs]));
    const groups = [...asked.values()].flatMap((theirs) => this.#differing(theirs, which));
    const rows: Entry[] = [];
    let bytes = 0;
    for (const group of groups.sort((a, b) => a.size - b.size)) {
      for (const row of group.values()) {
        bytes += row.sealed.length;
        if (bytes > SYNC_ENTRIES_BYTES) return { rows, more: true };
        rows.push(row);
      }
    }
    return { rows, more: false };
  }

  #differing({ networkId, owners }: NetworkDigest, which: Selection): ReadonlyMap<string, Entry>[] {
    const known = new Map(owners.map((owner) => [owner.owner, owner]));
    const rows = this.#networks.get(networkId);
    return (this.#trees.get(networkId)?.owners(which.buckets) ?? [])
      .filter(({ owner, hash, rows }) => {
        if (which.ownOnly && owner !== this.#selfId) return false;
        const theirs = known.get(owner);
        return theirs?.hash !== hash || theirs.rows !== rows;
      })
      .map(({ owner }) => rows?.get(owner) ?? new Map());
  }

  *#of(owner: string): Generator<Entry> {
    for (const rows of this.#networks.values()) yield* [...(rows.get(owner)?.values() ?? [])];
  }

  #dropAll(owner: string, isOver: (row: Entry) => boolean): Changes {
    const changes = new ChangeList();
    for (const row of this.#of(owner)) {
      if (!isOver(row)) continue;
      this.#drop(row);
      const showed = !row.deleting && !this.#hidden.has(owner);
      if (showed) changes.add(row.networkId, changeOf(row, undefined));
    }
    return changes.byNetwork;
  }

  /** Leaves a tombstone. */
  #bury(row: Entry): Entry {
    return this.#write({ ...row, value: new Uint8Array(), deleting: true });
  }

  #write(row: Omit<Entry, 'owner' | 'sealed' | 'version'>): Entry {
    const { networkId, table, key, value, deleting } = row;
    const own = { owner: this.#selfId, version: this.nextVersion() };
    return this.#keep(this.#components.seal({ networkId, table, key, value, deleting, ...own }));
  }

  #keep(row: Entry): Entry {
    const network = this.#networks.get(row.networkId);
    if (!network) return row;
    const rows = network.get(row.owner) ?? new Map<string, Entry>();
    network.set(row.owner, rows);
    const stored = rows.get(rowId(row));
    if (stored) this.#uncount(stored);
    rows.set(rowId(row), row);
    this.#charge(row.owner, costOf(row));
    this.#trees.get(row.networkId)?.add(row.owner, row.sealed);
    return row;
  }

  #drop(row: Entry): void {
    const network = this.#networks.get(row.networkId);
    const rows = network?.get(row.owner);
    if (!rows?.delete(rowId(row))) return;
    this.#uncount(row);
    if (rows.size === 0) network?.delete(row.owner);
  }

  #uncount(row: Entry): void {
    this.#charge(row.owner, -costOf(row));
    this.#trees.get(row.networkId)?.remove(row.owner, row.sealed);
  }

  #charge(owner: string, bytes: number): void {
    const cost = (this.#costs.get(owner) ?? 0) + bytes;
    if (cost === 0) this.#costs.delete(owner);
    else this.#costs.set(owner, cost);
  }
}

/** Collects changes by network. */
export class ChangeList {
  readonly byNetwork = new Map<string, GossipChange[]>();

  add(networkId: string, change: GossipChange): void {
    append(this.byNetwork, networkId, change);
  }
}

function rowId(row: Pick<Entry, 'table' | 'key'>): string {
  return `${row.table}/${row.key}`;
}

/** An owner that signs two rows with one version harms itself alone: all keep the same one. */
function isNewer(row: Entry, than: Entry): boolean {
  return (
    row.version > than.version ||
    (row.version === than.version && Buffer.compare(row.sealed, than.sealed) > 0)
  );
}

function costOf(row: Entry): number {
  return row.sealed.length + ENTRY_COST_BYTES;
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && Buffer.compare(a, b) === 0);
}

function changeOf(row: Entry, value: Uint8Array | undefined): GossipChange {
  return { table: row.table, key: row.key, owner: row.owner, value };
}
