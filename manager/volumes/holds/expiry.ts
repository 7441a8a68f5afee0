import type { Clock } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/errors.ts';
import { VOLUME_MOVE_LIMITS } from '../../../common/limits/volume-move.ts';
import type { Logger } from '../../../common/logger.ts';
import type { VolumeHold } from '../../../proto/gen/swarm/objects.ts';
import { StoreLoop } from '../../store/store-loop.ts';
import type { Store } from '../../store/types.ts';

export interface HoldExpiryComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

export const HOLD_LEASE_MS = VOLUME_MOVE_LIMITS.holdLease.max * 1_000;
const RETRY_MS = 1_000;

/** The leader's loop that removes holds whose lease was not renewed. A new leader restarts each lease. */
export function holdExpiry({ store, clock, logger }: HoldExpiryComponents): StoreLoop {
  // A renewal stores a new object, so each key stands for one lease period.
  const seenAt = new WeakMap<VolumeHold, number>();
  const act = async () => {
    const now = clock.monotonic();
    const leased = store.view((tx) => [...tx.all('hold')].filter(({ isLeased }) => isLeased));
    for (const hold of leased) if (!seenAt.has(hold)) seenAt.set(hold, now);
    const remaining = (hold: VolumeHold) => (seenAt.get(hold) ?? now) + HOLD_LEASE_MS - now;
    loop.fireIn(Math.min(...leased.map(remaining).filter((ms) => ms > 0)));
    for (const { id, meta, reason } of leased.filter((hold) => remaining(hold) <= 0)) {
      const isRemoved = await store.update((tx) => {
        const isExpired = tx.get('hold', id)?.meta?.version?.index === meta?.version?.index;
        if (isExpired) tx.remove('hold', id);
        return isExpired;
      });
      if (isRemoved) logger.warn({ hold: id, reason }, 'the lease of a volume hold expired');
    }
  };
  const loop: StoreLoop = new StoreLoop(
    { store, clock },
    {
      act,
      concerns: ({ changes }) => changes.some(({ kind }) => kind === 'hold'),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        logger.warn({ err: errorMessage(error) }, 'failed to expire volume holds, retrying'),
    },
  );
  return loop;
}
