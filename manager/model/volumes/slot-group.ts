// Volumes that share a slot stay together: a service cannot start with half of its data.
import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { claimId, includesOwner, ownerName } from './claims.ts';
import { firstTask, localVolumesOf } from './local-volumes.ts';

export interface SlotGroup {
  readonly volumes: string[];
  readonly slots: VolumeOwner[];
}

/** `wanted`, and transitively the other volumes of their slots. */
export function slotGroup(
  wanted: readonly string[],
  slotsOf: (volume: string) => readonly VolumeOwner[],
  volumesOf: (slot: VolumeOwner) => readonly string[],
): SlotGroup {
  const volumes = new Set(wanted);
  const slots = new Map<string, VolumeOwner>();
  for (const volume of volumes) {
    for (const slot of slotsOf(volume)) {
      if (slots.has(ownerName(slot))) continue;
      slots.set(ownerName(slot), slot);
      for (const other of volumesOf(slot)) volumes.add(other);
    }
  }
  return { volumes: [...volumes], slots: [...slots.values()] };
}

/** A removed service may be created again, so its slots keep all of their volumes together. */
export function volumesOfSlot(tx: ReadTx, nodeId: string, slot: VolumeOwner): string[] {
  const [service] = tx.find('service', { name: slot.service });
  const names = service
    ? localVolumesOf(service, { ...firstTask(service), slot: slot.slot }).map(({ name }) => name)
    : tx.find('claim', { nodeId }).map(({ volume }) => volume);
  return names.filter(
    (name) =>
      !isBindName(name) &&
      includesOwner(tx.get('claim', claimId(nodeId, name))?.owners ?? [], slot),
  );
}
