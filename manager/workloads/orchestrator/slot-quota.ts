import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { isFrozen } from '../../store/encoding/footprint.ts';
import type { Store } from '../../store/types.ts';

export interface SlotQuotaComponents {
  readonly store: Pick<Store, 'view'>;
  readonly logger: Logger;
}

/**
 * Bounds the slots that the orchestrator adds. Requests are checked against lower limits, so this matters
 * for what an earlier release stored, and for task history.
 */
export class SlotQuota {
  readonly #components: SlotQuotaComponents;
  /** By service: slots of a plan that is not committed yet. */
  readonly #claims = new Map<string, number>();
  #claimed = 0;
  #isExhausted = false;

  constructor(components: SlotQuotaComponents) {
    this.#components = components;
  }

  /** How many of `wanted` slots the service may add. They count until `release`. */
  claim(serviceId: string, wanted: number): number {
    const { store, logger } = this.#components;
    if (store.view((tx) => isFrozen(tx, tx.get('service', serviceId)?.spec))) return 0;
    const limit = CLUSTER_LIMITS.storedTasks.max;
    const free = limit - store.view((tx) => tx.count('task')) - this.#claimed;
    const granted = Math.max(0, Math.min(wanted, free));
    if (granted < wanted && !this.#isExhausted) {
      logger.warn(
        { serviceId, limit },
        'the cluster has reached its task limit: services cannot scale up',
      );
    }
    this.#isExhausted = granted < wanted;
    this.#claims.set(serviceId, (this.#claims.get(serviceId) ?? 0) + granted);
    this.#claimed += granted;
    return granted;
  }

  release(serviceId: string): void {
    this.#claimed -= this.#claims.get(serviceId) ?? 0;
    this.#claims.delete(serviceId);
  }
}
