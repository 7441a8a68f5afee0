import { SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { FREE_VOLUME_SPACE } from '../../../../common/remedies/disk-space.ts';
import {
  BACKGROUND_HEADROOM,
  checkSpace,
  type DiskStats,
  type Headroom,
  resourcesOf,
} from '../transfer/space.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';

const HEADROOM: Headroom = {
  ...BACKGROUND_HEADROOM,
  hint: `${FREE_VOLUME_SPACE} Snapshots need far less on a filesystem with reflinks, such as XFS or btrfs.`,
};

export function checkSnapshotSpace(disk: DiskStats, growth: TreeSize): void {
  checkSpace(disk, 'a snapshot', growth, HEADROOM);
}

/** The reason to evict snapshots, once half of the headroom is used. */
export function diskPressure(disk: DiskStats): SwarmError | undefined {
  const low = resourcesOf(disk, HEADROOM).find(({ free, reserved }) => free < reserved / 2);
  if (!low) return undefined;
  const message = `the snapshot was evicted because the node is low on ${low.name}: ${low.format(low.free)} are free`;
  return new SwarmError('SWM_RESOURCE_EXHAUSTED', message, { hint: HEADROOM.hint });
}

export function lacksSpace(error: unknown): boolean {
  return ['SWM_RESOURCE_EXHAUSTED', 'ENOSPC', 'EDQUOT'].includes(errorCode(error));
}

/** For the update of a standby copy, which the leader repeats. */
export function postponed(): SwarmError {
  const message =
    'the update is postponed, because a backup or another operation needs the disk space of its snapshot';
  return new SwarmError('SWM_UNAVAILABLE', message);
}
