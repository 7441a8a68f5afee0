import { SwarmError } from '../../../../common/base/errors.ts';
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
  hint: 'Free disk space on the node. Snapshots need far less on a filesystem with reflinks, such as XFS or btrfs.',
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
