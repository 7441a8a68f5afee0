import { VOLUME_MOVE_LIMITS } from '../../../common/limits/volume-move.ts';
import type { VolumeHold } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

export const HOLD_LEASE_MS = VOLUME_MOVE_LIMITS.holdLease.max * 1_000;

/** Removes holds whose lease was not renewed. A new leader restarts each lease. */
export class HoldExpiry implements Controller {
  readonly name = 'hold-expiry';
  readonly #components: ControllerComponents;
  /** A renewal stores a new object, so each entry stands for one lease period. */
  readonly #expiresAt = new WeakMap<VolumeHold, number>();

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('hold', tx.all('hold'));
  }

  keysOf({ kind, object }: StoreChange): Key[] {
    return kind === 'hold' ? [{ kind, id: object.id }] : [];
  }

  async reconcile({ id }: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock, logger } = this.#components;
    const hold = store.view((tx) => tx.get('hold', id));
    if (!hold?.isLeased) return;
    const now = clock.monotonic();
    const expiresAt = this.#expiresAt.get(hold) ?? now + HOLD_LEASE_MS;
    this.#expiresAt.set(hold, expiresAt);
    if (expiresAt > now) return wakeIn(expiresAt - now);
    const isRemoved = await store.update((tx) => {
      const isExpired = tx.get('hold', id)?.meta?.version?.index === hold.meta?.version?.index;
      if (isExpired) tx.remove('hold', id);
      return isExpired;
    });
    if (isRemoved)
      logger.warn({ hold: id, reason: hold.reason }, 'the lease of a volume hold expired');
  }
}
