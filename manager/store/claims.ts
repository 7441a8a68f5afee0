import { VolumeClaim, type VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import type { WriteTx } from './types.ts';

export function claimId(nodeId: string, volume: string): string {
  return `${nodeId}/${volume}`;
}

export function isSameOwner(a: VolumeOwner, b: VolumeOwner): boolean {
  return a.service === b.service && a.slot === b.slot;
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
  const formerOwners = [...claim.formerOwners, ...without(claim.owners, owners)];
  tx.update('claim', { ...claim, owners, formerOwners });
}

function without(owners: readonly VolumeOwner[], others: readonly VolumeOwner[]): VolumeOwner[] {
  return owners.filter((owner) => !others.some((other) => isSameOwner(owner, other)));
}
