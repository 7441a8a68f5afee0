import type { AUDIT_FILTERS, AuditRecord } from '../../common/api/access/audit.ts';

type FilterKey = (typeof AUDIT_FILTERS)[number];

/** Managers send this to other nodes as JSON, so no field may be renamed. */
export interface AuditQuery {
  /** Milliseconds since the epoch, inclusive. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** The `cursor` of an earlier result of the same node. */
  readonly after?: number | undefined;
  /** A record must match one value of each key. */
  readonly filters?: Readonly<Partial<Record<FilterKey, readonly string[]>>>;
  readonly limit: number;
}

/** One node's answer to an `AuditQuery`. */
export interface AuditResult {
  /** The newest matches, oldest first. */
  readonly records: readonly AuditRecord[];
  readonly isTruncated: boolean;
  readonly cursor: number;
  /** Why records may be missing. */
  readonly problems: readonly string[];
}

/** The values of each filter that select a record. */
const SELECTORS: Readonly<Record<FilterKey, (record: AuditRecord) => (string | undefined)[]>> = {
  action: ({ Action }) => [Action, ...Action.split('.')],
  node: ({ Node }) => [Node],
  object: ({ Object: name = '' }) => {
    // `web` also selects `NODE/web`, and the container `web.1.TASK` of that service.
    const local = name.slice(name.lastIndexOf('/') + 1);
    return [name, local, local.split('.')[0]];
  },
  outcome: ({ Outcome }) => [Outcome],
  stack: ({ Stack }) => [Stack],
  user: ({ User }) => [User],
};

export function matcherOf({
  since = Number.NEGATIVE_INFINITY,
  until = Number.POSITIVE_INFINITY,
  filters = {},
}: AuditQuery): (record: AuditRecord) => boolean {
  const given = Object.entries(SELECTORS)
    .map(([key, selectors]) => ({
      selectors,
      wanted: new Set<string | undefined>(filters[key as FilterKey]),
    }))
    .filter(({ wanted }) => wanted.size > 0);
  return (record) => {
    if (!given.every(({ selectors, wanted }) => selectors(record).some((s) => wanted.has(s)))) {
      return false;
    }
    const time = Date.parse(record.Time);
    return time >= since && time <= until;
  };
}

/** The newest `limit` of the records, oldest first. */
export function newest(records: readonly AuditRecord[], limit: number): AuditRecord[] {
  const byTime = (a: AuditRecord, b: AuditRecord) =>
    a.Time === b.Time ? a.Sequence - b.Sequence : a.Time < b.Time ? -1 : 1;
  return records.toSorted(byTime).slice(Math.max(records.length - limit, 0));
}
