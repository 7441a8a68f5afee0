// Which backup restores each volume of a lost cluster.

import type { StoredBackup } from '../../../common/backups/stored-backup.ts';
import { isVolumeName } from '../../../common/docker/volume-name.ts';
import { groupBy } from '../../../common/group-by.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { isOwnOrInherited } from '../../model/ancestors.ts';
import { ownerName, usesOf } from '../../model/volumes/claims.ts';
import { narrow, pinnedUsers, wasReleased } from '../../model/volumes/copy-state.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import { policiesOf } from '../../model/volumes/protection.ts';
import { restoreOf } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { lostClaims } from './lost-claims.ts';

/** The volumes' backups on one target. */
export interface Listing {
  readonly target: string;
  readonly backups: readonly StoredBackup[];
  /** Why the target cannot be read. */
  readonly error?: string;
}

export interface ChosenBackup extends StoredBackup {
  readonly target: string;
}

export interface VolumeChoice {
  readonly claims: readonly VolumeClaim[];
  /** Each is on one target, and goes to one node. */
  readonly groups: readonly (readonly ChosenBackup[])[];
  readonly lost: readonly { readonly claim: VolumeClaim; readonly reason: string }[];
}

/** `tx` is the lost cluster's state at `stateAtMs`. */
export function chooseBackups(
  tx: ReadTx,
  listings: readonly Listing[],
  stateAtMs: number,
): VolumeChoice {
  const claims = lostClaims(tx);
  const copies = groupBy(claims, ({ volume }) => volume);
  const reasons = new Map<string, string>();
  const sources = new Map<ChosenBackup, VolumeClaim | undefined>();
  for (const backup of latestBackups(tx, listings)) {
    const { volume, takenAtMs } = backup;
    if (takenAtMs < stateAtMs && !existed(tx, volume)) continue;
    const [source, rival] = narrow(copies.get(volume) ?? [], (claim) => isPinned(tx, claim));
    const reason =
      unreadableTarget(tx, listings, volume) ??
      (rival ? 'it had several separate copies' : otherOwner(tx, backup));
    if (reason) reasons.set(volume, reason);
    else sources.set(backup, source);
  }
  const restored = new Set(sources.values());
  const reasonOf = (volume: string) =>
    reasons.get(volume) ?? unreadableTarget(tx, listings, volume) ?? 'it has no backup';
  const lost = claims
    .filter((claim) => !restored.has(claim))
    .map((claim) => ({ claim, reason: reasonOf(claim.volume) }));
  return { claims, groups: groupsOf(sources), lost };
}

/** For each volume, its part of the newest complete snapshot. */
function latestBackups(tx: ReadTx, listings: readonly Listing[]): ChosenBackup[] {
  const [cluster] = tx.all('cluster');
  const own = listings
    .flatMap(({ target, backups }) => backups.map((backup) => ({ ...backup, target })))
    .filter((backup) => isVolumeName(backup.volume) && cluster && isOwnOrInherited(cluster, backup))
    .sort((a, b) => a.takenAtMs - b.takenAtMs);
  const snapshots = groupBy(own, ({ target, snapshotId }) => `${target} ${snapshotId}`);
  const complete = [...snapshots.values()].filter((parts) =>
    parts[0]?.group.every((name) => parts.some(({ volume }) => volume === name)),
  );
  return [...new Map(complete.flat().map((backup) => [backup.volume, backup])).values()];
}

/** False for a volume that was removed or given up: its backups outlive it. */
function existed(tx: ReadTx, volume: string): boolean {
  return (
    tx.find('claim', { volume }).some((claim) => !wasReleased(tx, claim)) ||
    restoreOf(tx, volume) !== undefined
  );
}

function isPinned(tx: ReadTx, claim: VolumeClaim): boolean {
  return (
    pinnedUsers(claim).length > 0 || usesOf(tx, claim).some(({ volume }) => volume.policy === 'pin')
  );
}

/** An older backup from another target must not silently take the place of the latest. */
function unreadableTarget(
  tx: ReadTx,
  listings: readonly Listing[],
  volume: string,
): string | undefined {
  const name = policiesOf(tx.get('protection', volume)).backup?.target.toLowerCase();
  const isUnreadable = listings.some(({ target, error }) => target.toLowerCase() === name && error);
  return isUnreadable ? `its target ${name} cannot be read` : undefined;
}

/** A stack that took over a free name must not get the data of the name's former owner. */
function otherOwner(tx: ReadTx, { volume, stack }: StoredBackup): string | undefined {
  const owner = volumeOwnership(tx, volume)?.stack;
  return owner && owner !== stack ? 'its latest backup belongs to another owner' : undefined;
}

/** Joins the volumes that share a snapshot or a slot. */
function groupsOf(sources: ReadonlyMap<ChosenBackup, VolumeClaim | undefined>): ChosenBackup[][] {
  const keysOf = (backup: ChosenBackup) =>
    [backup.snapshotId, ...(sources.get(backup)?.owners.map(ownerName) ?? [])].map(
      (key) => `${backup.target} ${key}`,
    );
  const groups = new Map<string, ChosenBackup[]>();
  for (const backup of sources.keys()) {
    const group = [...new Set(keysOf(backup).flatMap((key) => groups.get(key) ?? [])), backup];
    for (const key of group.flatMap(keysOf)) groups.set(key, group);
  }
  return [...new Set(groups.values())];
}
