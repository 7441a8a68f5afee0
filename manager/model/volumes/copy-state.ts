// What a record says about its copy of a volume.

import { levelOf } from '../../../common/cluster/feature-level.ts';
import { dataVersionOf, isBehind } from '../../../common/data/lineage.ts';
import { isStale, STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import {
  VolumeStamp_State as State,
  type VolumeStamp,
  type VolumeUser,
} from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import { isDown } from '../nodes/nodes.ts';
import { includesOwner } from './claims.ts';

export type CopyState = 'current' | 'moving' | 'stale' | 'missing';

/** The stamp that the copy has once its node has caught up. */
export function stampOf({ desiredStamp, stamp }: VolumeClaim): VolumeStamp | undefined {
  return desiredStamp ?? stamp;
}

/** A copy without a stamp is current, since nothing proves otherwise. */
export function copyState(claim: VolumeClaim): CopyState {
  if (claim.isMissing || claim.isReplaced || isRewound(claim)) return 'missing';
  const stamp = stampOf(claim);
  if (!stamp || stamp.state === State.ACTIVE) return 'current';
  return isStale(stamp) ? 'stale' : 'moving';
}

/** Whether the node has gone back to an earlier state of the data, as after booting from an old disk image. */
export function isRewound(claim: VolumeClaim): boolean {
  const stamp = claim.expected && stampOf(claim);
  return (
    stamp?.state === State.ACTIVE &&
    claim.expected !== undefined &&
    isBehind(dataVersionOf(stamp), claim.expected)
  );
}

/** A successor must be above this. */
export function highestGeneration({ stamp, desiredStamp, expected }: VolumeClaim): number {
  return Math.max(...[desiredStamp ?? stamp, expected].map((one) => one?.generation ?? 0));
}

/** All copies of the same data, this one included. */
export function generationsOf(tx: ReadTx, claim: VolumeClaim): VolumeClaim[] {
  const dataId = stampOf(claim)?.id;
  if (!dataId) return [claim];
  return tx
    .find('claim', { dataId })
    .filter((other) => other.volume === claim.volume && stampOf(other)?.id === dataId);
}

/** The copy of the same data that tasks use. Undefined if no node has reported it. */
export function currentCopyOf(tx: ReadTx, claim: VolumeClaim): VolumeClaim | undefined {
  const isHome = (one: VolumeClaim) =>
    copyState(one) === 'current' || (!one.isMissing && stampOf(one)?.state === State.OUTGOING);
  return isHome(claim) ? claim : generationsOf(tx, claim).find(isHome);
}

/** The slots that were pinned to this copy, by its stamp, and which the store never saw leave it. */
export function pinnedUsers({ stamp, formerOwners }: VolumeClaim): VolumeUser[] {
  return (stamp?.users ?? []).filter((user) => user.isPinned && !includesOwner(formerOwners, user));
}

/** Other copies that were written for one of this copy's owners. Only a user can choose among them. */
export function rivalsOf(tx: ReadTx, claim: VolumeClaim): VolumeClaim[] {
  return tx
    .find('claim', { volume: claim.volume })
    .filter((other) => other.id !== claim.id && !other.isReleased && !other.stamp?.isRemote)
    .filter((other) => copyState(other) === 'current')
    .filter((other) => pinnedUsers(other).some((user) => includesOwner(claim.owners, user)));
}

export function isOnLostNode(tx: ReadTx, { nodeId }: VolumeClaim): boolean {
  return isDown(tx.get('node', nodeId));
}

/** Without a stamp, only its former owners show a release. No slot waits for the node of such a copy. */
export function wasReleased(tx: ReadTx, claim: VolumeClaim): boolean {
  const { isReleased, isRestored, stamp, owners, formerOwners } = claim;
  if (owners.length > 0) return false;
  return (
    isReleased || (!stamp && !isRestored && formerOwners.length > 0 && isOnLostNode(tx, claim))
  );
}

/** Whether the node stamps its volumes, and all managers can store that. */
export function hasStamps(tx: ReadTx, nodeId: string): boolean {
  const level = levelOf(tx.get('node', nodeId)?.description) ?? 0;
  return level >= STAMPS_FEATURE_LEVEL && supportsLevel(tx, STAMPS_FEATURE_LEVEL);
}

/** Applies each filter in turn, except those that would leave nothing. */
export function narrow(
  copies: readonly VolumeClaim[],
  ...filters: ((claim: VolumeClaim) => boolean)[]
): readonly VolumeClaim[] {
  return filters.reduce((left, test) => (left.some(test) ? left.filter(test) : left), copies);
}

/** Only a copy that was moved away is sure to be replaceable. */
export function isInTheWay(claim: VolumeClaim): boolean {
  return claim.stamp !== undefined && stampOf(claim)?.state !== State.MOVED;
}

export function areRemote(copies: readonly VolumeClaim[]): boolean {
  return copies.length > 0 && copies.every(({ stamp }) => stamp?.isRemote);
}
