import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import type { StoreChange } from '../../store/types.ts';
import { routeConflicts } from './conflicts.ts';

/** Says in the leader's log when a subnet and a route of a node come into conflict, and when that is over. */
export class ConflictLog implements Controller {
  readonly name = 'conflict-log';
  readonly #components: ControllerComponents;
  #known: readonly string[] = [];

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf(change: StoreChange): Key[] {
    return changesConflicts(change) ? [CLUSTER] : [];
  }

  async reconcile(): Promise<void> {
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
