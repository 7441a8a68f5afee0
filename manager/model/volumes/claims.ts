import { KEPT_COPIES_FEATURE_LEVEL } from '../../../common/data/kept-copies.ts';
import { changedStamp, isSameSlot } from '../../../common/data/volume-stamp.ts';
import {
  type Service,
  type Task,
  VolumeClaim,
  type VolumeOwner,
} from '../../../proto/gen/swarm/objects.ts';
import {
  type KeptCause,
  type VolumeStamp,
  VolumeStamp_State,
} from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import {
  firstTask,
  type LocalVolume,
  localVolumesOf,
  ownerOf,
  type SlotTask,
} from './local-volumes.ts';

/** A local volume of a task, with the copy that the task's slot owns. */
export interface TaskVolume extends LocalVolume {
  readonly owner: VolumeOwner;
  readonly claim: VolumeClaim | undefined;
}

export function claimId(nodeId: string, volume: string): string {
  return `${nodeId}/${volume}`;
}

export function includesOwner(owners: readonly VolumeOwner[], owner: VolumeOwner): boolean {
  return owners.some((other) => isSameSlot(owner, other));
}

/** `<service>.<slot>`, as in a task's name. */
export function ownerName({ service, slot }: VolumeOwner): string {
  return `${service}.${slot}`;
}

/** Empty once the task's service is removed. */
export function taskVolumes(tx: ReadTx, task: SlotTask): TaskVolume[] {
  const service = tx.get('service', task.serviceId);
  if (!service) return [];
  return localVolumesOf(service, task).map((volume) => {
    const owner = ownerOf(service, task);
    return { ...volume, owner, claim: ownedCopy(tx, volume.name, owner) };
  });
}

export function ownedCopy(tx: ReadTx, volume: string, owner: VolumeOwner): VolumeClaim | undefined {
  return tx.find('claim', { volume }).find(({ owners }) => includesOwner(owners, owner));
}

/** How a slot mounts a volume under its service's current spec, whether or not it has a task. */
export interface SlotUse {
  readonly owner: VolumeOwner;
  readonly service: Service;
  readonly volume: LocalVolume;
}

/** Undefined if the service is gone, or no longer claims the volume. */
export function useOf(tx: ReadTx, owner: VolumeOwner, name: string): SlotUse | undefined {
  const [service] = tx.find('service', { name: owner.service });
  const volumes = service
    ? localVolumesOf(service, { ...firstTask(service), slot: owner.slot })
    : [];
  const volume = volumes.find((one) => one.name === name);
  return service && volume && { owner, service, volume };
}

export function usesOf(tx: ReadTx, { owners, volume }: VolumeClaim): SlotUse[] {
  return owners.flatMap((owner) => useOf(tx, owner, volume) ?? []);
}

/** The claims that keep the task's slot on their nodes. */
export function pinningClaims(tx: ReadTx, task: SlotTask): VolumeClaim[] {
  return taskVolumes(tx, task).flatMap(({ claim, policy }) =>
    claim && policy === 'pin' ? [claim] : [],
  );
}

/** The tasks on the copy's node, in any state, that mount it under the policy `pin` or `prefer`. */
export function tasksUsing(
  tx: ReadTx,
  { volume, nodeId }: Pick<VolumeClaim, 'volume' | 'nodeId'>,
): Task[] {
  return tx.find('task', { nodeId }).filter((task) => {
    const service = tx.get('service', task.serviceId);
    return service && localVolumesOf(service, task).some(({ name }) => name === volume);
  });
}

/** Makes the copy of `volume` on a node the only one of `owners`. Their other copies stay, disowned. */
export function claimVolume(
  tx: WriteTx,
  { volume, nodeId }: Pick<VolumeClaim, 'volume' | 'nodeId'>,
  owners: readonly VolumeOwner[],
): void {
  const id = claimId(nodeId, volume);
  for (const other of tx.find('claim', { volume })) if (other.id !== id) disown(tx, other, owners);
  const claim = tx.get('claim', id);
  const added = without(owners, claim?.owners ?? []);
  if (!claim) {
    tx.create('claim', VolumeClaim.fromPartial({ id, volume, nodeId, owners: added }));
  } else if (added.length > 0) {
    const formerOwners = without(claim.formerOwners, added);
    tx.update('claim', {
      ...claim,
      owners: [...claim.owners, ...added],
      formerOwners,
      isReleased: false,
    });
  }
}

/** The data of `from` is now at `to`, and so is all that the store knows about its use. */
export function handOver(
  tx: WriteTx,
  from: VolumeClaim,
  to: Pick<VolumeClaim, 'volume' | 'nodeId'>,
): void {
  const id = claimId(to.nodeId, to.volume);
  claimVolume(tx, to, from.owners);
  const owners = tx.get('claim', id)?.owners ?? [];
  updateClaim(tx, id, {
    formerOwners: without(from.formerOwners, owners),
    isRestored: from.isRestored,
    isReplaced: from.isReplaced,
    ...(from.provenance && { provenance: from.provenance }),
    isReleased: from.isReleased && owners.length === 0,
  });
}

/** Has the copy's node change its stamp. Does nothing for a copy without one. */
export function restamp(tx: WriteTx, id: string, change: Partial<VolumeStamp>): void {
  const { stamp, desiredStamp } = tx.get('claim', id) ?? {};
  if (!stamp) return;
  const desired = changedStamp(stamp, {
    expected: stamp,
    desired: { ...(desiredStamp ?? stamp), ...change },
  });
  updateClaim(tx, id, { desiredStamp: desired === stamp ? undefined : desired });
}

export function markSuperseded(tx: WriteTx, id: string, cause: KeptCause | undefined): void {
  restamp(tx, id, { state: VolumeStamp_State.SUPERSEDED, transfer: '' });
  if (supportsLevel(tx, KEPT_COPIES_FEATURE_LEVEL)) updateClaim(tx, id, { supersededBy: cause });
}

export function updateClaim(tx: WriteTx, id: string, change: Partial<VolumeClaim>): void {
  const claim = tx.get('claim', id);
  if (claim) tx.update('claim', { ...claim, ...change });
}

export function disown(tx: WriteTx, claim: VolumeClaim, leaving: readonly VolumeOwner[]): void {
  const owners = without(claim.owners, leaving);
  if (owners.length === claim.owners.length) return;
  const left = without(claim.owners, owners);
  const formerOwners = [...without(claim.formerOwners, left), ...left];
  const tentative = claim.tentative.filter(({ owner }) => owner && includesOwner(owners, owner));
  tx.update('claim', { ...claim, owners, formerOwners, tentative, isRestored: false });
}

export function without(
  owners: readonly VolumeOwner[],
  others: readonly VolumeOwner[],
): VolumeOwner[] {
  return owners.filter((owner) => !includesOwner(others, owner));
}
