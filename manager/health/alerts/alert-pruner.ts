import {
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import type { StoreChange } from '../../store/types.ts';
import { isAwaited, obsoleteAlerts } from './outbox.ts';

const REMOVALS_PER_WRITE = 100;

/** Removes the alerts that no webhook waits for, and the oldest beyond the backlog limit. */
export class AlertPruner implements Controller {
  readonly name = 'alert-pruner';
  readonly throttleMs = 1_000;
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf({ kind, type }: StoreChange): Key[] {
    return (kind === 'alert' && type !== 'remove') || kind === 'webhook' ? [CLUSTER] : [];
  }

  async reconcile(): Promise<void> {
    const { store, logger } = this.#components;
    while (store.view(obsoleteAlerts).length > 0) {
      // Decided again in the transaction: a webhook or a batch may have been proposed meanwhile.
      const dropped = await store.update((tx) => {
        const obsolete = obsoleteAlerts(tx).slice(0, REMOVALS_PER_WRITE);
        for (const { id } of obsolete) tx.remove('alert', id);
        return obsolete.filter((alert) => isAwaited(tx, alert)).length;
      });
      if (dropped > 0)
        logger.warn({ dropped }, 'dropped resolved alerts that a webhook never accepted');
    }
  }
}
