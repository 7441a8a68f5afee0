// What only a node can tell about a service's mounts. The service stores it, so that policies stay pure.

import { isDeepStrictEqual } from 'node:util';
import { isBindName, slotVolumeName } from '../../../common/data/volume-stamp.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import {
  MountDefault_Rule as Rule,
  type SidecarTarget,
  VolumeDefaults,
} from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { knownSpecs } from '../releases/facts.ts';
import { qualifiedName } from '../specs/sidecars.ts';
import { dataMounts, dataName, firstTask, ruleOf } from './local-volumes.ts';

export function learnFromStamp(tx: WriteTx, claim: VolumeClaim): void {
  if (claim.stamp?.isRemote) learnRemote(tx, claim);
  else {
    learnSlotTarget(tx, claim);
    learnSidecarTarget(tx, claim);
  }
}

/** The targets of a service's slot volumes. They outlive the service. */
export function slotTargetsOf(tx: ReadTx, service: string): string[] {
  const targets = tx
    .find('claim', { slotVolumesOf: service })
    .flatMap(({ stamp, isReleased }) => (stamp?.target && !isReleased ? [stamp.target] : []));
  return [...new Set(targets)].sort().slice(0, VOLUME_RECORD_LIMITS.slotVolumes.max);
}

/** Includes the sidecars of the previous spec, whose tasks may still run or return in a rollback. */
export function sidecarTargetsOf(tx: ReadTx, specs: readonly ServiceSpec[]): SidecarTarget[] {
  const [spec] = specs;
  const names = specs.flatMap(({ task }) => sidecarsIn(task)).map(({ name }) => name);
  return [...new Set(names)].flatMap((sidecar) =>
    slotTargetsOf(tx, qualifiedName(spec, sidecar)).map((target) => ({ sidecar, target })),
  );
}

function learnSidecarTarget(tx: WriteTx, { stamp, volume, isReleased }: VolumeClaim): void {
  if (!stamp?.target || isReleased) return;
  const { target, users } = stamp;
  for (const user of users.filter((one) => slotVolumeName(one, target) !== volume)) {
    const [service] = tx.find('service', { name: user.service });
    if (!service || matchesSlot(tx, service, user.slot, volume)) continue;
    const sidecarTargets = sidecarTargetsOf(tx, knownSpecs(service));
    if (!isDeepStrictEqual(sidecarTargets, service.volumeDefaults?.sidecarTargets ?? []))
      updateDefaults(tx, service, { sidecarTargets });
  }
}

/** Whether `volume` is known, and its slot still has every known one. Spares each volume a scan of all slots. */
function matchesSlot(tx: ReadTx, service: Service, slot: number, volume: string): boolean {
  const known = (service.volumeDefaults?.sidecarTargets ?? []).map(({ sidecar, target }) =>
    slotVolumeName({ service: qualifiedName(service.spec, sidecar), slot }, target),
  );
  const exists = (name: string) =>
    tx
      .find('claim', { volume: name })
      .some(({ stamp, isReleased }) => stamp?.target && !isReleased);
  return known.includes(volume) && known.every(exists);
}

function learnSlotTarget(tx: WriteTx, { stamp, volume, isReleased }: VolumeClaim): void {
  if (!stamp?.target || isReleased) return;
  const { target, users } = stamp;
  const user = users.find((one) => slotVolumeName(one, target) === volume);
  const [service] = user ? tx.find('service', { name: user.service }) : [];
  const known = service?.volumeDefaults?.slotTargets ?? [];
  if (!service || known.includes(target)) return;
  if (known.length >= VOLUME_RECORD_LIMITS.slotVolumes.max) return;
  updateDefaults(tx, service, { slotTargets: [...known, target].sort() });
}

/** Remote data ties no slot to its node. */
function learnRemote(tx: WriteTx, claim: VolumeClaim): void {
  const { owners, volume } = claim;
  if (owners.length === 0) return;
  tx.update('claim', { ...claim, owners: [], tentative: [] });
  if (!isBindName(volume)) return;
  for (const { service: name, slot } of owners.slice(0, VOLUME_RECORD_LIMITS.users.max)) {
    const [service] = tx.find('service', { name });
    if (!service) continue;
    const task = { ...firstTask(service), slot };
    const source = dataMounts(task.spec).find((mount) => dataName(mount, task) === volume)?.source;
    if (source === undefined || ruleOf(service, source) === Rule.REMOTE) continue;
    const others = service.volumeDefaults?.mounts.filter((one) => one.source !== source) ?? [];
    updateDefaults(tx, service, { mounts: [...others, { source, rule: Rule.REMOTE }] });
  }
}

function updateDefaults(tx: WriteTx, service: Service, change: Partial<VolumeDefaults>): void {
  const volumeDefaults = VolumeDefaults.fromPartial({ ...service.volumeDefaults, ...change });
  tx.update('service', { ...service, volumeDefaults });
}
