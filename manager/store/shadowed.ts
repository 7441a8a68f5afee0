import { addTotals, ZERO_TOTALS } from './service-totals.ts';
import type { Table } from './table.ts';
import type { Kind, ReadTx, ServiceTotals } from './types.ts';

/**
 * Running sums over the committed objects that an overlay replaces or removes, so that a limit check
 * after each of N writes is linear in N. Valid until the table changes or the overlay drops an entry.
 */
export class Shadowed {
  readonly #committed: Table<Kind>;
  readonly #entries: ReadonlyMap<string, unknown>;
  /** Never exhausted, so that it also yields the entries that are added later. */
  readonly #ids: Iterator<string>;
  readonly #unsummed: string[] = [];
  #visited = 0;
  #count = 0;
  #fileBytes = 0;
  #totals = ZERO_TOTALS;

  constructor(committed: Table<Kind>, entries: ReadonlyMap<string, unknown>) {
    this.#committed = committed;
    this.#entries = entries;
    this.#ids = entries.keys();
  }

  get count(): number {
    this.#catchUp();
    return this.#count;
  }

  get fileBytes(): number {
    this.#catchUp();
    return this.#fileBytes;
  }

  serviceTotals(tx: ReadTx): ServiceTotals {
    this.#catchUp();
    for (const id of this.#unsummed.splice(0)) {
      this.#totals = addTotals(this.#totals, this.#committed.totals.shareOf(tx, id));
    }
    return this.#totals;
  }

  #catchUp(): void {
    for (; this.#visited < this.#entries.size; this.#visited++) {
      const object = this.#committed.get(this.#ids.next().value);
      if (!object) continue;
      this.#count++;
      this.#fileBytes += this.#committed.bytesOf(object);
      this.#unsummed.push(object.id);
    }
  }
}
