// When other data replaces a lost home, only the standby copies may have the latest writes.

import type { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import type { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import type { WriteTx } from '../../../store/types.ts';
import { copyState, stampOf } from '../copy-state.ts';
import { standbyOf, updateStandby } from './standby.ts';
import { homeOf, succeeds } from './standby-home.ts';

/** Runs a restore's or an adoption's `change`, and keeps the standby copies if it replaces lost data. */
export function replacingHome<T>(
  tx: WriteTx,
  { volume, nodeId }: Pick<VolumeClaim, 'volume' | 'nodeId'>,
  change: () => T,
): T {
  const status = standbyOf(tx, volume);
  if (!status) return change();
  const before = homeOf(tx, volume);
  const result = change();
  const { claim } = homeOf(tx, volume);
  if (claim?.nodeId !== nodeId) return result;
  const wasLost =
    before.claim?.id === claim.id
      ? ['missing', 'stale'].includes(copyState(before.claim))
      : before.state !== 'healthy';
  if (wasLost || (status.copy && !succeeds(claim, status.copy)))
    keepStandbys(tx, volume, stampOf(claim));
  return result;
}

/** A restore onto a missing volume can keep its ID, so the home looks healthy once it reports `stamp`. */
export function noteRestoredHome(tx: WriteTx, claim: VolumeClaim, stamp: VolumeStamp): void {
  const former = stampOf(claim);
  const isRestored =
    claim.isMissing && former?.id === stamp.id && former.generation < stamp.generation;
  if (isRestored && homeOf(tx, claim.volume).claim?.id === claim.id)
    keepStandbys(tx, claim.volume, stamp);
}

/** Has the controller turn the volume's standby copies into volumes, and make a new copy. */
export function keepStandbys(
  tx: WriteTx,
  volume: string,
  replacement: VolumeStamp | undefined,
): void {
  const placements = standbyOf(tx, volume)?.placements.map((one) =>
    one.isReleased ? one : { ...one, mustKeep: true },
  );
  const replacementGeneration = replacement?.generation ?? 0;
  if (placements) updateStandby(tx, volume, { placements, replacementGeneration, copy: undefined });
}
