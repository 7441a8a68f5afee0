import { Listeners } from '../../../common/async/listeners.ts';
import type { Logger } from '../../../common/log/logger.ts';

export interface LeadershipInit {
  /** Called after the listeners when leadership is lost, to reject pending proposals. */
  readonly onLost: () => void;
}

/**
 * Leadership as the rest of the manager sees it: it starts once every entry of earlier terms is
 * applied, and ends as soon as the core steps down.
 */
export class Leadership {
  readonly #logger: Logger;
  readonly #onLost: () => void;
  readonly #listeners = new Listeners<[isLeader: boolean]>((err, isLeader) =>
    this.#logger.error({ err, isLeader }, 'leadership listener failed'),
  );
  #announced = false;
  #term = 0;
  /** Leadership starts when the entry at this index is applied. */
  #from: number | undefined;

  constructor(components: { readonly logger: Logger }, init: LeadershipInit) {
    this.#logger = components.logger;
    this.#onLost = init.onLost;
  }

  get isLeader(): boolean {
    return this.#announced;
  }

  listen(listener: (isLeader: boolean) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** The core leads in `term`; `lastIndex` is its first entry or a later one. */
  elected(term: number, lastIndex: number): void {
    if (this.#term === term) return;
    this.lost();
    this.#term = term;
    this.#from = lastIndex;
  }

  applied(index: number): void {
    if (this.#from === undefined || index < this.#from) return;
    this.#from = undefined;
    this.#announced = true;
    this.#listeners.emit(true);
  }

  lost(): void {
    this.#term = 0;
    this.#from = undefined;
    if (!this.#announced) return;
    this.#announced = false;
    this.#listeners.emit(false);
    this.#onLost();
  }
}
