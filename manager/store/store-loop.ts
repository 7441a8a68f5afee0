import {
  TriggerLoop,
  type TriggerLoopComponents,
  type TriggerLoopInit,
} from '../../common/async/trigger-loop.ts';
import type { Commit, Store } from './types.ts';

export interface StoreLoopComponents extends TriggerLoopComponents {
  readonly store: Pick<Store, 'subscribe'>;
}

export interface StoreLoopInit extends TriggerLoopInit {
  /** Whether there is something to do after a commit. It is asked about each, in their order. */
  readonly concerns: (commit: Commit) => boolean;
}

/** A loop that follows the store: it acts after commits that concern it, and when all was restored. */
export class StoreLoop extends TriggerLoop {
  readonly #store: Pick<Store, 'subscribe'>;
  readonly #concerns: (commit: Commit) => boolean;
  #unsubscribe = () => {};

  constructor(components: StoreLoopComponents, init: StoreLoopInit) {
    super(components, init);
    this.#store = components.store;
    this.#concerns = init.concerns;
  }

  override start(): Promise<void> {
    this.#unsubscribe = this.#store.subscribe((commit) => {
      if (this.#concerns(commit) || commit.restored) this.fire();
    });
    return super.start();
  }

  override stop(): Promise<void> {
    this.#unsubscribe();
    return super.stop();
  }
}
