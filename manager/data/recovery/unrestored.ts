// The data that a recovery does not bring back: as planned, and as it stands later.

import type { UnrestoredStep } from '../../../common/api/data/recovery.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import type { Ancestor, UnrestoredVolume, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { MountDefault_Rule as Rule } from '../../../proto/gen/swarm/volumes.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { usesOf } from '../../model/volumes/claims.ts';
import { isPerNodeVolume } from '../../model/volumes/copies/per-node.ts';
import { dataIdsOf } from '../../model/volumes/copies/provenance.ts';
import { stampOf } from '../../model/volumes/copy-state.ts';
import {
  dataMounts,
  dataName,
  firstTask,
  isOnNodeDisk,
  ruleOf,
} from '../../model/volumes/local-volumes.ts';
import { isAwaited, isLostData } from '../../model/volumes/lost-data.ts';
import { restoreOf } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { BIND_SOURCE, DRIVER_OPTIONS, type LostCopy, type VolumeChoice } from './choose-backups.ts';
import { mountersByName } from './former-copies.ts';

const NODES_SHOWN = 10;

/** `tx` is the lost cluster's state. The copies that nothing waits for share an entry. */
export function unrestoredVolumes(tx: ReadTx, { lost, groups }: VolumeChoice): UnrestoredVolume[] {
  // Such as a socket, or a bind of a network file system.
  const local = lost.filter(
    ({ copy: { claim, services } }) =>
      !claim.stamp?.isRemote || (services.length > 0 && !isBindName(claim.volume)),
  );
  const keyOf = ({ copy, lostClaim, reason }: LostCopy) =>
    lostClaim?.id ?? `${copy.claim.volume} ${reason}`;
  const recorded = [...groupBy(local, keyOf).values()].map((copies) => {
    const { copy, lostClaim, reason } = copies[0] as LostCopy;
    const nodes = copies.map((one) => nodeName(tx, one.copy.claim.nodeId)).sort();
    return {
      volume: copy.claim.volume,
      claimId: lostClaim?.id ?? '',
      reason: lostClaim
        ? reason
        : `${reason} (the volume was on ${truncatedList(nodes, NODES_SHOWN)})`,
      services: [...new Set(copies.flatMap((one) => one.copy.services))],
      dataIds: copies.flatMap((one) => stampOf(one.copy.claim)?.id ?? []).slice(0, NODES_SHOWN),
    };
  });
  const restored = new Set(groups.flat().map(({ volume }) => volume));
  return [...recorded, ...unrecorded(tx).filter(({ volume }) => !restored.has(volume))];
}

/** What tasks have mounted without a record: untracked binds, other drivers, and the volumes of older nodes. */
function unrecorded(tx: ReadTx): UnrestoredVolume[] {
  const found = [...tx.all('service')]
    .filter(({ id }) => tx.find('task', { serviceId: id }).some(({ nodeId }) => nodeId))
    .flatMap((service) =>
      dataMounts(service.spec?.task).flatMap((mount) => {
        const volume = dataName(mount, firstTask(service)) ?? '';
        if (!volume || tx.find('claim', { volume }).length > 0) return [];
        if (ruleOf(service, mount.source) === Rule.REMOTE) return [];
        const ofVolume = isOnNodeDisk(mount) ? 'it has no backup' : DRIVER_OPTIONS;
        const reason = isBindName(volume) ? BIND_SOURCE : ofVolume;
        return [{ volume, reason, service: nameOf(service.spec) }];
      }),
    );
  return [...groupBy(found, ({ volume }) => volume)].map(([volume, uses]) => ({
    volume,
    claimId: '',
    reason: uses[0]?.reason ?? '',
    services: [...new Set(uses.map(({ service }) => service))],
    dataIds: [],
  }));
}

/** Entries without a reason, so that the outcome can name a per-node copy that is released instead of restored. */
export function plannedCopies({ groups }: VolumeChoice): UnrestoredVolume[] {
  return groups.flat().flatMap(({ volume, lostClaim }) => {
    if (!lostClaim?.stamp || !isAwaited(lostClaim)) return [];
    const { id, awaitedBy, stamp } = lostClaim;
    return [{ volume, claimId: id, reason: '', services: awaitedBy, dataIds: [stamp.id] }];
  });
}

/** What the recovered cluster `tx` still lacks. Releasing a volume accepts its loss. */
export function currentLosses(tx: ReadTx, ancestor: Ancestor): UnrestoredStep[] {
  const { unrestored, isLossAccepted = false } = ancestor;
  const isOpen = (id: string) => {
    const claim = tx.get('claim', id);
    return claim !== undefined && (claim.owners.length > 0 || isAwaited(claim));
  };
  const planned = unrestored
    .filter((one) => (isOpen(one.claimId) ? one.reason !== '' : !isBack(tx, one)))
    .map(({ volume, claimId, reason, services }) => {
      const isReleased = claimId !== '' && !isOpen(claimId);
      return {
        Name: claimId || volume,
        Reason: isReleased ? `${reason || 'it has a backup'}; it was released` : reason,
        Services: services,
        Accepted: isReleased || isLossAccepted,
      };
    });
  // Such as a volume whose restore was cancelled.
  const named = new Set(planned.map(({ Name }) => Name));
  const unplanned = [...tx.all('claim')]
    .filter((claim) => isLostData(claim) && isOpen(claim.id) && !named.has(claim.id))
    .filter(({ volume, stamp }) => !stamp?.isRemote && !restoreOf(tx, volume))
    .map((claim) => ({
      Name: claim.id,
      Reason: 'no restore is under way',
      Services: [...claim.awaitedBy, ...usesOf(tx, claim).map(({ owner }) => owner.service)],
      Accepted: false,
    }));
  return [...planned, ...unplanned, ...givenUp(tx)];
}

/** The volumes whose restore a user has cancelled, and for which nothing waits. */
function givenUp(tx: ReadTx): UnrestoredStep[] {
  const isSettled = (claim: VolumeClaim) =>
    isLostData(claim) ? claim.owners.length > 0 : claim.isRestored;
  return [...tx.all('backupRun')]
    .filter(({ isRecovery, phase, copyOf }) => isRecovery && phase === Phase.CANCELLED && !copyOf)
    .flatMap(({ volumes }) => volumes)
    .filter(
      ({ name }) => !restoreOf(tx, name) && !tx.find('claim', { volume: name }).some(isSettled),
    )
    .map(({ name }) => ({
      Name: name,
      Reason: 'its restore was cancelled',
      Services: [...(mountersByName(tx).get(name) ?? [])],
      Accepted: true,
    }));
}

/** A user has restored it since, or its machine has joined. */
function isBack(tx: ReadTx, { volume, dataIds }: UnrestoredVolume): boolean {
  const live = tx.find('claim', { volume }).filter((claim) => !isLostData(claim));
  const known = live.flatMap((claim) => dataIdsOf(tx, claim));
  if (dataIds.length > 0 && dataIds.every((id) => known.includes(id))) return true;
  // Among the copies of one name, only the IDs tell which one is back.
  const isPlanned = tx.find('backupRun', { volume }).some(({ isRecovery }) => isRecovery);
  const isOnly = dataIds.length <= 1 && !isPlanned && !isPerNodeVolume(tx, volume);
  return isOnly && live.some(({ isRestored }) => isRestored);
}
