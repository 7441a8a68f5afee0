import type {
  VolumeCopyObject,
  VolumeCopyState,
  VolumeStatus,
} from '../../../../common/api/data/cluster-volumes.ts';
import { keptCopyOf } from '../../../../common/data/kept-copies.ts';
import { isBindName, isSameSlot, isStale } from '../../../../common/data/volume-stamp.ts';
import {
  claimId,
  copyOwnership,
  copyState,
  currentCopyOf,
  hasManyWriters,
  nodeName,
  ownerName,
  type ReadTx,
  stampOf,
} from '../../../../manager/index.ts';
import type { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import {
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../../proto/gen/swarm/volumes.ts';
import { nonEmptyList } from '../common.ts';
import { copyProtection } from './volume-protection.ts';

export function volumeStatusToApi(stamp: VolumeStamp, home: string | undefined): VolumeStatus {
  const KeptCopyOf = keptCopyOf(stamp);
  const inactive = isStale(stamp) ? 'stale' : 'moving';
  return {
    DataID: stamp.id,
    Generation: stamp.generation,
    State: stamp.state === State.ACTIVE ? 'current' : inactive,
    Home: home,
    ...(KeptCopyOf && { KeptCopyOf }),
    // Slot 0 is a global service, or the first task of a job.
    Users: stamp.users.map((user) => (user.slot > 0 ? ownerName(user) : user.service)),
    ...(stamp.state === State.SUPERSEDED && { MayHaveUniqueWrites: true }),
  };
}

/** The name of the node with the current copy of the data that `nodeId` has as `volume`. */
export function homeOf(tx: ReadTx, nodeId: string, volume: string): string | undefined {
  const claim = tx.get('claim', claimId(nodeId, volume));
  const current = claim && currentCopyOf(tx, claim);
  return current && nodeName(tx, current.nodeId);
}

/** The part of a copy's status that only the managers know. */
export function recordedStatus(tx: ReadTx, nodeId: string, volume: string, now: number) {
  return {
    ...volumeOwnerToApi(tx, nodeId, volume),
    ...volumeWritersToApi(tx, nodeId, volume),
    ...copyProtection(tx, nodeId, volume, now),
  };
}

function volumeOwnerToApi(tx: ReadTx, nodeId: string, volume: string): Pick<VolumeStatus, 'Owner'> {
  const ownership = copyOwnership(tx, nodeId, volume);
  if (!ownership) return {};
  return {
    Owner: { Stack: ownership.stack ?? '', ...nonEmptyList('SharedWith', ownership.sharedWith) },
  };
}

function volumeWritersToApi(
  tx: ReadTx,
  nodeId: string,
  volume: string,
): Pick<VolumeStatus, 'Writers'> {
  const claim = tx.get('claim', claimId(nodeId, volume));
  return claim && hasManyWriters(tx, claim) ? { Writers: 'many' } : {};
}

/** Remote bind sources are not the node's data, and a released copy on a removed node is gone. */
export function isListedCopy(tx: ReadTx, claim: VolumeClaim): boolean {
  if (isBindName(claim.volume) && claim.stamp?.isRemote) return false;
  return !isReleased(claim) || tx.get('node', claim.nodeId) !== undefined;
}

export function volumeCopyToApi(tx: ReadTx, claim: VolumeClaim): VolumeCopyObject {
  const { nodeId, owners, volume } = claim;
  const stamp = stampOf(claim);
  const Current = owners.length === 0 && successorOf(tx, claim);
  return {
    Name: volume,
    Node: { ID: nodeId, Name: nodeName(tx, nodeId) },
    Owners: owners.map(ownerName),
    ...(stamp && volumeStatusToApi(stamp, homeOf(tx, nodeId, volume))),
    ...(stamp && volumeOwnerToApi(tx, nodeId, volume)),
    ...volumeWritersToApi(tx, nodeId, volume),
    State: stateOf(claim),
    ...(Current && { Current }),
  };
}

function stateOf(claim: VolumeClaim): VolumeCopyState {
  const state = copyState(claim);
  if (state !== 'current') return state;
  if (claim.owners.length > 0) return 'owned';
  return isReleased(claim) ? 'released' : 'unclaimed';
}

/** The record of an older node has no flag for it. */
function isReleased({ isReleased, stamp, owners, formerOwners }: VolumeClaim): boolean {
  return isReleased || (!stamp && owners.length === 0 && formerOwners.length > 0);
}

function successorOf(tx: ReadTx, claim: VolumeClaim): VolumeCopyObject['Current'] {
  if (claim.formerOwners.length === 0) return undefined;
  for (const { owners, nodeId } of tx.find('claim', { volume: claim.volume })) {
    const owner = owners.find((one) =>
      claim.formerOwners.some((former) => isSameSlot(one, former)),
    );
    if (owner) return { Owner: ownerName(owner), Node: nodeName(tx, nodeId) };
  }
  return undefined;
}
