// The snapshot groups that specs will form once their tasks have claimed the volumes.

import { append } from '../../../common/base/group-by.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { BACKUP_LIMITS } from '../../../common/limits/backups.ts';
import type { Service, VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { ownerName } from '../../model/volumes/claims.ts';
import {
  type Declaration,
  declaresPolicies,
  slotDeclarations,
  slotNumbers,
} from '../../model/volumes/copies/declared-policies.ts';
import { perNodeVolumes } from '../../model/volumes/copies/per-node.ts';
import { firstTask, localVolumesOf, serviceVolumes } from '../../model/volumes/local-volumes.ts';
import { slotGroup } from '../../model/volumes/slot-group.ts';
import type { ReadTx } from '../../store/types.ts';

export interface PlannedGroup {
  readonly volumes: readonly string[];
  readonly declarations: readonly Declaration[];
}

interface PlannedSlot extends VolumeOwner, PlannedGroup {}

const cache = new WeakMap<Service, readonly PlannedSlot[]>();

/** The groups of `service` that have a declaration. `service` replaces the stored one. */
export function plannedGroups(tx: ReadTx, service: Service): PlannedGroup[] {
  if (!hasVolumes(service)) return [];
  // Per-node volumes and pinned ones never share a group.
  const isPeer = (other: Service) =>
    other.id !== service.id && isGlobal(other) === isGlobal(service);
  const services = [service, ...[...tx.all('service')].filter(isPeer)];
  if (!services.some(declaresPolicies)) return [];
  const slots = new Map(services.flatMap(slotsOf).map((slot) => [ownerName(slot), slot]));
  const users = new Map<string, PlannedSlot[]>();
  for (const slot of slots.values()) for (const name of slot.volumes) append(users, name, slot);
  const groups: PlannedGroup[] = [];
  for (const {
    volumes: [first],
  } of slotsOf(service)) {
    if (!first || groups.some(({ volumes }) => volumes.includes(first))) continue;
    const group = slotGroup(
      [first],
      (name) => users.get(name) ?? [],
      (slot) => slots.get(ownerName(slot))?.volumes ?? [],
    );
    const declarations = group.slots.flatMap(
      (slot) => slots.get(ownerName(slot))?.declarations ?? [],
    );
    groups.push({ volumes: group.volumes, declarations });
  }
  return groups.filter(({ declarations }) => declarations.length > 0);
}

/** Enough slots to show a group that is too large. Later slots repeat their pattern. */
function slotsOf(service: Service): readonly PlannedSlot[] {
  const known = cache.get(service);
  if (known) return known;
  const count = hasVolumes(service) ? BACKUP_LIMITS.groupVolumes.max : 0;
  const slots = slotNumbers(service, count).map((slot) => ({
    service: nameOf(service.spec),
    slot,
    volumes: localVolumesOf(service, { ...firstTask(service), slot })
      .filter(({ name, policy }) => policy === 'pin' && !isBindName(name))
      .map(({ name }) => name)
      .concat(perNodeVolumes(service)),
    declarations: slotDeclarations(service, slot),
  }));
  cache.set(service, slots);
  return slots;
}

function hasVolumes(service: Service): boolean {
  return serviceVolumes(service).length + perNodeVolumes(service).length > 0;
}
