import type { AuditOutcome, AuditRecord } from '../../common/api/access/audit.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';
import type { AuditTrail } from '../../manager/index.ts';
import type { ChangeRecord } from '../../proto/gen/swarm/audit.ts';
import { fromChangeRecord } from './change-record.ts';
import { type AuditQuery, matcherOf } from './query.ts';

/** A younger partial record probably belongs to a request in progress, which will replace it. */
const PARTIAL_DELAY_MS = 30_000;
const SEEN_MAX = 2 * AUDIT_LIMITS.storedRecords.max;

/** Adds the Raft store's records to those of the nodes' files, each request once over all pages. */
export class StoreMerger {
  readonly #matches: (record: AuditRecord) => boolean;
  readonly #seen = new Map<string, AuditOutcome>();
  #delayed: string[] = [];
  #cursor = 0;

  constructor(query: AuditQuery) {
    this.#matches = matcherOf(query);
  }

  /** Prefers the copy in a file, which tells how the whole request ended. */
  merge(trail: AuditTrail, fromFiles: readonly AuditRecord[], now: number): AuditRecord[] {
    const merged: AuditRecord[] = [];
    const add = (record: AuditRecord): void => {
      if (!this.#matches(record)) return;
      merged.push(record);
      if (record.ID) this.#seen.set(record.ID, record.Outcome);
    };
    for (const record of fromFiles.map((one) => resolved(trail, one))) {
      // A request that fails after its commit was shown is shown again.
      if (!record.ID || this.#seen.get(record.ID) !== record.Outcome) add(record);
    }
    for (const record of this.#read(trail, now)) {
      const shown = this.#seen.get(record.id);
      if (!shown || (shown === 'unknown' && !record.isPartial)) add(fromChangeRecord(record));
    }
    for (const id of this.#seen.keys()) {
      if (this.#seen.size <= SEEN_MAX) break;
      this.#seen.delete(id);
    }
    return merged;
  }

  #read(trail: AuditTrail, now: number): ChangeRecord[] {
    const entries = trail.after(this.#cursor);
    this.#cursor = entries.at(-1)?.index ?? this.#cursor;
    const records = [
      ...this.#delayed.flatMap((id) => trail.get(id) ?? []),
      ...entries.map(({ record }) => record),
    ];
    const isDelayed = ({ isPartial, time }: ChangeRecord): boolean =>
      isPartial && now - Date.parse(time) < PARTIAL_DELAY_MS;
    this.#delayed = records.filter(isDelayed).map(({ id }) => id);
    return records.filter((record) => !isDelayed(record));
  }
}

/** The store knows whether a request that lost its client or its leader took effect. */
function resolved(trail: AuditTrail, record: AuditRecord): AuditRecord {
  const stored = record.Outcome === 'unknown' && record.ID ? trail.get(record.ID) : undefined;
  return stored && !stored.isPartial ? fromChangeRecord(stored) : record;
}
