import type { Table } from '../../../common/api/dashboard.ts';
import { TimeSlices } from '../../../common/async/time-slices.ts';
import type { StoreChange } from '../../../manager/index.ts';
import type { Serialize } from './serializer.ts';
import { markAffected, type RowSource, TABLES } from './tables.ts';

const MESSAGE_LENGTH = 64 * 1024;

interface TableState {
  /** The keys of rows that may differ from the page's. */
  dirty: Set<string>;
  readonly volatile: Set<string>;
  /** The JSON that the page has, to skip unchanged rows. Not kept for tasks, which are too many. */
  readonly sent: Map<string, string> | undefined;
}

/**
 * The rows that one page lacks; at first, all. Only keys are queued and rows are read when they are
 * sent, so any number of changes to a row become one.
 */
export class RowChanges {
  readonly #source: RowSource;
  readonly #serialize: Serialize;
  readonly #tables = new Map<Table, TableState>();

  constructor(source: RowSource, serialize: Serialize) {
    this.#source = source;
    this.#serialize = serialize;
    for (const table of Object.keys(TABLES) as Table[]) {
      this.#tables.set(table, {
        dirty: new Set(source.manager.readLocal(TABLES[table].keys)),
        volatile: new Set(),
        sent: table === 'tasks' ? undefined : new Map(),
      });
    }
  }

  note(change: StoreChange): void {
    markAffected(change, (table, key) => {
      const keys = key === undefined ? this.#source.manager.readLocal(TABLES[table].keys) : [key];
      for (const one of keys) this.#tables.get(table)?.dirty.add(one);
    });
  }

  /** Queues the rows that depend on the time or on Raft's state. */
  noteVolatile(): void {
    for (const { dirty, volatile } of this.#tables.values()) {
      for (const key of volatile) dirty.add(key);
    }
  }

  /** The JSON of `RowsMessage`s for what is queued. Later changes wait for the next call. */
  async *messages(): AsyncGenerator<string> {
    const slices = new TimeSlices(this.#source, 'dashboard: rows');
    for (const [table, state] of this.#tables) {
      const keys = state.dirty;
      state.dirty = new Set();
      let entries = '';
      for (const key of keys) {
        const json = await this.#read(table, state, key);
        if (json) entries += `,${JSON.stringify(key)}:${json}`;
        if (entries.length >= MESSAGE_LENGTH) {
          yield message(table, entries);
          entries = '';
        }
        if (slices.isUsedUp) await slices.next();
      }
      if (entries) yield message(table, entries);
    }
  }

  /** Undefined if the page already has this row. */
  async #read(
    table: Table,
    { sent, volatile }: TableState,
    key: string,
  ): Promise<string | undefined> {
    const { row = null, isVolatile } = await TABLES[table].read(this.#source, key);
    if (isVolatile) volatile.add(key);
    else volatile.delete(key);
    const json = this.#serialize(row, table);
    if (sent && json === (sent.get(key) ?? 'null')) return undefined;
    if (row) sent?.set(key, json);
    else sent?.delete(key);
    return json;
  }
}

function message(table: Table, entries: string): string {
  return `{"type":"rows","table":"${table}","rows":{${entries.slice(1)}}}`;
}
