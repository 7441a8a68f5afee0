import { Listeners } from '../../../common/async/listeners.ts';
import type { ReserveUse } from './reserved-db.ts';

/** The current use of the log's reserve, for the parts that are created after the log. */
export class ReserveState {
  use: ReserveUse | undefined;
  readonly #listeners = new Listeners();

  set(use: ReserveUse | undefined): void {
    const hasChanged = use?.isLow !== this.use?.isLow;
    this.use = use;
    if (hasChanged) this.#listeners.emit();
  }

  listen(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }
}
