import { AUDIT_LIMITS } from '../../common/limits/audit.ts';
import { ChangeRecord } from '../../proto/gen/swarm/audit.ts';
import type { AuditTrail, CommittedRecord } from './types.ts';

const CAPACITY = AUDIT_LIMITS.storedBytes.max;
/** Charging each record at least this much enforces the count limit too. */
const MIN_COST = Math.ceil(CAPACITY / AUDIT_LIMITS.storedRecords.max);

interface Entry extends CommittedRecord {
  readonly cost: number;
}

/** One user's records, oldest first. Never empty. */
interface Share {
  readonly entries: Entry[];
  cost: number;
}

/**
 * The newest audit records of changes. When full, it evicts from the user with the largest share, so
 * a flood of changes cannot erase other users' records. Eviction depends only on the content, so a
 * replica that was restored from a snapshot keeps the same records.
 */
export class AuditRing implements AuditTrail {
  /** In commit order. */
  readonly #byId = new Map<string, Entry>();
  readonly #shares = new Map<string, Share>();
  #cost = 0;

  get(id: string): ChangeRecord | undefined {
    return this.#byId.get(id)?.record;
  }

  after(index: number): CommittedRecord[] {
    return [...this.#byId.values()].filter((entry) => entry.index > index);
  }

  /** `bytes` is the record's encoded size. */
  add(index: number, record: ChangeRecord, bytes = ChangeRecord.encode(record).len): void {
    const replaced = this.#byId.get(record.id);
    if (replaced) this.#remove(replaced);
    const entry: Entry = { index, record, cost: Math.max(bytes, MIN_COST) };
    const share = this.#shares.get(record.user) ?? { entries: [], cost: 0 };
    this.#shares.set(record.user, share);
    this.#byId.set(record.id, entry);
    share.entries.push(entry);
    share.cost += entry.cost;
    this.#cost += entry.cost;
    while (this.#cost > CAPACITY) this.#remove(this.#nextEviction());
  }

  #nextEviction(): Entry {
    let largest: Share | undefined;
    for (const share of this.#shares.values()) {
      if (!largest || evictsBefore(share, largest)) largest = share;
    }
    return oldest(largest as Share);
  }

  #remove(entry: Entry): void {
    const { id, user } = entry.record;
    const share = this.#shares.get(user) as Share;
    if (oldest(share) === entry) share.entries.shift();
    else share.entries.splice(share.entries.lastIndexOf(entry), 1);
    share.cost -= entry.cost;
    this.#cost -= entry.cost;
    this.#byId.delete(id);
    if (share.entries.length === 0) this.#shares.delete(user);
  }
}

function evictsBefore(a: Share, b: Share): boolean {
  return a.cost === b.cost ? oldest(a).index < oldest(b).index : a.cost > b.cost;
}

function oldest({ entries }: Share): Entry {
  return entries[0] as Entry;
}
