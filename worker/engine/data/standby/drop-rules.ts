// The decisions of `StandbyStore.drop`. See docs/internals/volumes.md#who-may-destroy-a-copy.

import { conflict } from '../../../../common/base/errors.ts';
import type { DiscardReason } from '../../../../common/data/standby-discard.ts';
import { KeptCopy_Reason as Reason } from '../../../../proto/gen/swarm/volumes.ts';
import { standbyReason } from '../install-rules.ts';
import type { StandbyRecord } from './catalog.ts';

/** For a copy that still has its files. */
export type RetireReason =
  | DiscardReason
  /** Its home may lack its writes. */
  | { readonly kind: 'diverged' }
  /** The leader runs 0.4.0 or older, and gave no reason. */
  | { readonly kind: 'unstated' };

export type DropReason = RetireReason | { readonly kind: 'void' } | { readonly kind: 'promoted' };

/** Whether to delete the copy, or else why it becomes a volume. Throws if `reason` is about another copy. */
export function judgeStandby(
  volumes: Parameters<typeof standbyReason>[0],
  copy: Pick<StandbyRecord, 'name' | 'snapshotId' | 'stamp'>,
  reason: RetireReason,
): 'delete' | Reason {
  switch (reason.kind) {
    case 'released':
      if (reason.snapshotId === copy.snapshotId) return 'delete';
      throw conflict(`the standby copy of ${copy.name} has been updated since it was given up`);
    case 'incomplete':
      throw conflict(`the standby copy of ${copy.name} is complete`);
    case 'superseded':
      return standbyReason(volumes, copy, reason.successor) ?? 'delete';
    case 'diverged':
      return Reason.DIVERGED;
    default:
      // Also for a reason of a later release.
      return Reason.UNKNOWN;
  }
}
