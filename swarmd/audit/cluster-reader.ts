import type { AuditPage } from '../../common/api/access/audit.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';
import type { AuditTrail } from '../../manager/index.ts';
import { type AuditQuery, type AuditResult, newest } from './query.ts';
import { StoreMerger } from './store-merger.ts';

/** One node's result, or why it has none. */
export type NodeAudit = { readonly id: string; readonly name: string } & (
  | { readonly result: AuditResult }
  | { readonly error: string }
);

/** Sends each node the query that `queryFor` returns for its ID. */
export type QueryNodes = (queryFor: (nodeId: string) => AuditQuery) => Promise<NodeAudit[]>;

/** Merges the audit logs of several nodes and the store, and keeps a cursor for each. */
export class ClusterReader {
  readonly #queryNodes: QueryNodes;
  readonly #cursors = new Map<string, number>();
  readonly #trail: () => AuditTrail | undefined;
  #merger: StoreMerger | undefined;
  #query: AuditQuery;
  #startedAt = 0;
  #warned = new Set<string>();

  constructor(queryNodes: QueryNodes, trail: () => AuditTrail | undefined, query: AuditQuery) {
    this.#trail = trail;
    this.#queryNodes = queryNodes;
    this.#query = query;
  }

  /** The first page has the query's matches. Later ones have only new records and new warnings. */
  async next(now: number): Promise<AuditPage> {
    const query = this.#query;
    const isFirst = this.#cursors.size === 0;
    const nodes = await this.#queryNodes((id) => {
      const after = this.#cursors.get(id);
      // A node that joins or recovers later is read from when the first page was.
      const since = after === undefined && !isFirst ? this.#startedAt : query.since;
      return { ...query, since, after };
    });
    if (isFirst) this.#startedAt = Math.max(now, query.since ?? 0);
    this.#query = { ...query, limit: AUDIT_LIMITS.records.max };
    const results: AuditResult[] = [];
    const warnings: AuditPage['Warnings'][number][] = [];
    for (const node of nodes) {
      if ('result' in node) {
        results.push(node.result);
        this.#cursors.set(node.id, node.result.cursor);
      }
      const messages = 'result' in node ? node.result.problems : [node.error];
      for (const Message of messages) warnings.push({ Node: node.name, Message });
    }
    const warned = this.#warned;
    this.#warned = new Set(warnings.map(({ Node }) => Node));
    let records = results.flatMap((result) => result.records);
    const trail = this.#trail();
    if (trail) {
      this.#merger ??= new StoreMerger(isFirst ? query : { ...query, since: this.#startedAt });
      records = this.#merger.merge(trail, records, now);
    }
    return {
      Records: newest(records, query.limit),
      Truncated: records.length > query.limit || results.some(({ isTruncated }) => isTruncated),
      Warnings: warnings.filter(({ Node }) => !warned.has(Node)),
    };
  }
}
