// The page's replica of the swarm's state, reduced from the state stream.
import type { Rows, ServiceRow, StateMessage, Table, TaskRow } from '../../common/api/dashboard.ts';
import type { Diagnosis, Finding, Verdict } from '../../common/api/health/findings.ts';
import { groupBy } from '../../common/base/group-by.ts';
import { compareNames } from './format.ts';
import type { Health } from './status.ts';
import { UsageHistory } from './usage.ts';

/** Rows by key. Sorted and grouped views are computed on demand, and kept until a row changes. */
class RowSet<T> {
  readonly #rows = new Map<string, T>();
  readonly #nameOf: (row: T) => string;
  readonly #groups = new Map<keyof T, Map<unknown, T[]>>();
  #sorted: T[] | undefined;
  /** During a snapshot: the keys that it has not sent yet. */
  #unconfirmed = new Set<string>();
  /** Increases with every change. */
  version = 0;

  constructor(nameOf: (row: T) => string) {
    this.#nameOf = nameOf;
  }

  get size(): number {
    return this.#rows.size;
  }

  get(key: string): T | undefined {
    return this.#rows.get(key);
  }

  values(): T[] {
    return [...this.#rows.values()];
  }

  sorted(): readonly T[] {
    this.#sorted ??= this.values().sort((a, b) => compareNames(this.#nameOf(a), this.#nameOf(b)));
    return this.#sorted;
  }

  where<K extends keyof T>(field: K, value: T[K]): readonly T[] {
    const groups = this.#groups.get(field) ?? groupBy(this.#rows.values(), (row) => row[field]);
    this.#groups.set(field, groups);
    return groups.get(value) ?? [];
  }

  apply(changes: Readonly<Record<string, T | null>>): void {
    for (const [key, row] of Object.entries(changes)) {
      this.#unconfirmed.delete(key);
      if (row === null) this.#rows.delete(key);
      else this.#rows.set(key, row);
    }
    this.#sorted = undefined;
    this.#groups.clear();
    this.version++;
  }

  beginSnapshot(): void {
    this.#unconfirmed = new Set(this.#rows.keys());
  }

  endSnapshot(): void {
    this.apply(Object.fromEntries([...this.#unconfirmed].map((key) => [key, null])));
  }
}

export class Swarm {
  readonly tables: { readonly [T in Table]: RowSet<Rows[T]> } = {
    nodes: new RowSet(({ name }) => name),
    services: new RowSet(({ name }) => name),
    stacks: new RowSet(({ Name }) => Name),
    jobs: new RowSet(({ Name }) => Name),
    networks: new RowSet(({ name }) => name),
    claims: new RowSet(({ volume }) => volume),
    protections: new RowSet(({ Volume }) => Volume),
    moves: new RowSet(({ CreatedAt }) => CreatedAt),
    tasks: new RowSet(({ id }) => id),
  };
  readonly usage = new UsageHistory();
  diagnosis: Diagnosis | undefined;
  /** The first snapshot is complete. */
  isLoaded = false;
  /** Why the state is stale, from the loss of the stream until the end of the next snapshot. */
  outage: string | undefined;
  /** Both by object ID. */
  #verdicts = new Map<string, Verdict>();
  #findings = new Map<string, Finding[]>();
  /** By name, since an unmanaged stack has no ID. */
  #stackVerdicts = new Map<string, Verdict>();

  healthOf(id: string): Health {
    return { verdict: this.#verdicts.get(id) ?? 'healthy', findings: this.#findings.get(id) ?? [] };
  }

  stackVerdict(name: string): Verdict {
    return this.#stackVerdicts.get(name) ?? 'healthy';
  }

  connected(): void {
    for (const table of Object.values(this.tables)) table.beginSnapshot();
  }

  disconnected(reason: string): void {
    this.outage = reason;
  }

  apply(message: StateMessage): void {
    switch (message.type) {
      case 'findings':
        this.diagnosis = message.diagnosis;
        this.#verdicts = new Map(this.diagnosis.parts?.map((one) => [one.object.id, one.verdict]));
        this.#stackVerdicts = new Map(
          this.diagnosis.parts
            ?.filter(({ object }) => object.type === 'stack')
            .map(({ object, verdict }) => [object.name, verdict]),
        );
        this.#findings = groupBy(this.diagnosis.findings, ({ object }) => object.id);
        break;
      case 'rows':
        this.#applyRows(message.table, message.rows);
        break;
      case 'usage':
        this.usage.add(message, (taskId) => this.tables.tasks.get(taskId));
        break;
      case 'synced':
        for (const table of Object.values(this.tables)) table.endSnapshot();
        this.isLoaded = true;
        this.outage = undefined;
    }
  }

  /** A removed node is known only by its ID. */
  nodeName(id: string): string {
    return this.tables.nodes.get(id)?.name || id.slice(0, 12);
  }

  /** `web.2`, or `agent.HOSTNAME` in a global service. */
  taskName({ id, serviceId, slot, nodeId }: TaskRow): string {
    if (!serviceId) return `container ${id.slice(0, 12)}`;
    const service = this.tables.services.get(serviceId);
    const isGlobal = service?.mode.startsWith('global');
    return `${service?.name ?? serviceId.slice(0, 12)}.${isGlobal ? this.nodeName(nodeId) : slot}`;
  }

  /** Without jobs. */
  longRunningServices(): ServiceRow[] {
    return this.tables.services.sorted().filter(({ mode }) => !mode.endsWith('job'));
  }

  #applyRows<T extends Table>(table: T, rows: Readonly<Record<string, Rows[T] | null>>): void {
    this.tables[table].apply(rows);
    if (table !== 'nodes') return;
    for (const [id, row] of Object.entries(rows)) if (row === null) this.usage.removeNode(id);
  }
}
