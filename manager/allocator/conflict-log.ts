import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Store, StoreChange } from '../store/types.ts';
import { routeConflicts } from './conflicts.ts';

const RETRY_MS = 1_000;

interface Components {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Says in the leader's log when a subnet and a route of a node come into conflict, and when that is over. */
export class ConflictLog implements Startable {
  readonly #components: Components;
  readonly #loop: StoreLoop;
  #known: readonly string[] = [];

  constructor(components: Components) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      act: async () => this.#compare(),
      concerns: ({ changes }) => changes.some(changesConflicts),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'cannot compare subnets and routes'),
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #compare(): void {
    const { logger, store } = this.#components;
    const conflicts = store.view((tx) => routeConflicts(tx));
    for (const conflict of conflicts) {
      if (!this.#known.includes(conflict)) logger.warn(conflict);
    }
    for (const conflict of this.#known) {
      if (!conflicts.includes(conflict)) logger.info(`resolved: ${conflict}`);
    }
    this.#known = conflicts;
  }
}

function changesConflicts(change: StoreChange): boolean {
  if (change.kind === 'network') return true;
  if (change.kind !== 'node') return false;
  // Nodes are written all the time. Their description is another object when they registered anew.
  return change.type !== 'update' || change.old.description !== change.object.description;
}
