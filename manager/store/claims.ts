import { type Task, VolumeClaim, type VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { type LocalVolume, localVolumesOf, ownerOf } from './local-volumes.ts';
import type { ReadTx, WriteTx } from './types.ts';

/** A local volume of a task, with the copy that the task's slot owns. */
export interface TaskVolume extends LocalVolume {
  readonly owner: VolumeOwner;
  readonly claim: VolumeClaim | undefined;
}

export function claimId(nodeId: string, volume: string): string {
  return `${nodeId}/${volume}`;
}

export function isSameOwner(a: VolumeOwner, b: VolumeOwner): boolean {
  return a.service === b.service && a.slot === b.slot;
}

export function includesOwner(owners: readonly VolumeOwner[], owner: VolumeOwner): boolean {
  return owners.some((other) => isSameOwner(owner, other));
}

/** `<service>.<slot>`, as in a task's name. */
export function ownerName({ service, slot }: VolumeOwner): string {
  return `${service}.${slot}`;
}

/** Empty once the task's service is removed. */
export function taskVolumes(tx: ReadTx, task: Task): TaskVolume[] {
  const service = tx.get('service', task.serviceId);
  if (!service) return [];
  return localVolumesOf(service, task).map((volume) => {
    const owner = ownerOf(service, task);
    const copies = tx.find('claim', { volume: volume.name });
    return { ...volume, owner, claim: copies.find(({ owners }) => includesOwner(owners, owner)) };
  });
}

/** The claims that keep the task's slot on their nodes. */
export function pinningClaims(tx: ReadTx, task: Task): VolumeClaim[] {
  return taskVolumes(tx, task).flatMap(({ claim, policy }) =>
    claim && policy === 'pin' ? [claim] : [],
  );
}

export function isPinned(tx: ReadTx, task: Task): boolean {
  return pinningClaims(tx, task).length > 0;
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
    tx.update('claim', { ...claim, owners: [...claim.owners, ...added], formerOwners });
  }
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
