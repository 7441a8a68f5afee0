// Which backup restores each volume of a lost cluster.

import { groupBy } from '../../../common/base/group-by.ts';
import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { isVolumeName } from '../../../common/docker/containers/volume-name.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { isOwnOrInherited } from '../../model/ancestors.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { ownerName } from '../../model/volumes/claims.ts';
import { isPerNodeVolume } from '../../model/volumes/copies/per-node.ts';
import { policiesOf } from '../../model/volumes/copies/protection.ts';
import { isPlain } from '../../model/volumes/copies/snapshot-group.ts';
import { narrow } from '../../model/volumes/copy-state.ts';
import { isPinnedData } from '../../model/volumes/locate-volume.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import { restoreOf } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { copyOfBackup } from '../operations/sources/restore/per-node.ts';
import { type FormerCopy, formerCopies } from './former-copies.ts';
import { lostClaimMaker } from './lost-claims.ts';
import { type Catalog, type ChosenBackup, matchBackup, withNote } from './match-backup.ts';

export const BIND_SOURCE = 'it is a bind source, which has no backups';
export const DRIVER_OPTIONS = 'it has driver options, so its storage has no backups here';

/** The volumes' backups on one target. */
export interface Listing {
  readonly target: string;
  readonly backups: readonly StoredBackup[];
  /** Why the target cannot be read. */
  readonly error?: string;
}

/** A copy, with its backup or the reason why it has none. A backup that is newer than the state has no copy. */
interface Outcome {
  readonly copy: FormerCopy | undefined;
  readonly result: ChosenBackup | string;
  /** The former hostname of a per-node copy. */
  readonly copyOf?: string;
}

export interface Restore extends ChosenBackup {
  readonly copy: FormerCopy | undefined;
  readonly copyOf: string | undefined;
  /** The record that keeps its services waiting. */
  readonly lostClaim: VolumeClaim | undefined;
}

export interface LostCopy {
  readonly copy: FormerCopy;
  readonly reason: string;
  /** Without it, its services start with an empty volume. */
  readonly lostClaim: VolumeClaim | undefined;
}

export interface VolumeChoice {
  /** The records that the recovered cluster starts with. */
  readonly claims: readonly VolumeClaim[];
  /** Each is on one target, and goes to one node. */
  readonly groups: readonly (readonly Restore[])[];
  readonly lost: readonly LostCopy[];
}

/** `tx` is the lost cluster's state at `stateAtMs`. */
export function chooseBackups(
  tx: ReadTx,
  listings: readonly Listing[],
  stateAtMs: number,
): VolumeChoice {
  const catalog = { tx, stateAtMs, backups: completeBackups(tx, listings) };
  const backups = groupBy(catalog.backups, ({ volume }) => volume);
  const copies = groupBy(formerCopies(tx), ({ claim }) => claim.volume);
  const asLost = lostClaimMaker(tx);
  const restores: Restore[] = [];
  const lost: LostCopy[] = [];
  for (const volume of new Set([...copies.keys(), ...backups.keys()])) {
    const [own, named] = [copies.get(volume) ?? [], backups.get(volume) ?? []];
    const isPerNode = own.length > 0 ? hasNodeCopies(tx, own) : Boolean(named[0]?.series);
    const outcomes = (isPerNode ? matchEachNode : matchHome)(catalog, own, named);
    for (const { copy, result, copyOf } of outcomes) {
      const waits = copy && isAwaitedByServices(tx, copy, outcomes);
      const awaitedBy = copy?.kind === 'node' ? [...copy.services] : [];
      const lostClaim = waits ? { ...asLost(copy.claim), awaitedBy } : undefined;
      const verdict =
        unreadableTarget(tx, listings, volume) ??
        (typeof result === 'string' ? result : (otherOwner(tx, result) ?? result));
      if (typeof verdict !== 'string') restores.push({ ...verdict, copy, copyOf, lostClaim });
      else if (copy) lost.push({ copy, reason: unsupported(copy.claim) ?? verdict, lostClaim });
    }
  }
  const claims = [...restores, ...lost].flatMap(({ lostClaim }) => lostClaim ?? []);
  return { claims, groups: groupsOf(restores), lost };
}

/** Newest first. */
function completeBackups(tx: ReadTx, listings: readonly Listing[]): ChosenBackup[] {
  const [cluster] = tx.all('cluster');
  const own = listings
    .flatMap(({ target, backups }) => backups.map((backup) => ({ ...backup, target, notes: [] })))
    .filter((backup) => isVolumeName(backup.volume) && cluster && isOwnOrInherited(cluster, backup))
    .sort((a, b) => b.takenAtMs - a.takenAtMs);
  const snapshots = groupBy(own, ({ target, snapshotId }) => `${target} ${snapshotId}`);
  return [...snapshots.values()]
    .filter((parts) => parts[0]?.group.every((name) => parts.some(({ volume }) => volume === name)))
    .flat();
}

function hasNodeCopies(tx: ReadTx, copies: readonly FormerCopy[]): boolean {
  return (
    copies.some(({ kind }) => kind === 'node') || isPerNodeVolume(tx, copies[0]?.claim.volume ?? '')
  );
}

/** One backup restores the name's home. Its other copies are lost. */
function matchHome(
  catalog: Catalog,
  copies: readonly FormerCopy[],
  named: readonly ChosenBackup[],
): Outcome[] {
  const { tx, stateAtMs } = catalog;
  const [latest] = named;
  if (copies.length === 0) {
    // Otherwise the volume was removed or given up: its backups outlive it.
    const exists = latest && (latest.takenAtMs >= stateAtMs || restoreOf(tx, latest.volume));
    return exists ? [{ copy: undefined, result: matchBackup(catalog, undefined, named) }] : [];
  }
  const [home, rival] = narrow(
    copies.map(({ claim }) => claim),
    ({ owners }) => owners.length > 0,
    (claim) => isPinnedData(tx, claim),
    ({ owners, stamp }) => owners.length === 0 && stamp?.id === latest?.version?.dataId,
  );
  const isAmbiguous = rival !== undefined && latest !== undefined;
  const match = isAmbiguous ? 'it had several separate copies' : matchBackup(catalog, home, named);
  return copies.map((copy) => {
    if (typeof match === 'string') return { copy, result: match };
    if (copy.claim !== home) return { copy, result: 'only another copy of it has a backup' };
    const isLoose = copy.kind === 'unowned' && copy.services.length > 0;
    const note = 'no service is pinned to it, so a task on another node gets an empty volume';
    return { copy, result: withNote(match, isLoose && note) };
  });
}

function matchEachNode(
  catalog: Catalog,
  copies: readonly FormerCopy[],
  named: readonly ChosenBackup[],
): Outcome[] {
  const { tx, stateAtMs } = catalog;
  const claims = copies.map(({ claim }) => claim);
  const byCopy = groupBy(named, (backup) => copyOfBackup(tx, claims, backup));
  const isInUse = copies.some(({ kind }) => kind === 'node');
  const recorded = copies.map((copy): Outcome => {
    if (isInUse && copy.kind !== 'node')
      return { copy, result: 'its service no longer ran on that node' };
    const result = matchBackup(catalog, copy.claim, byCopy.get(copy.claim) ?? []);
    return { copy, result, copyOf: nodeName(tx, copy.claim.nodeId).replace(/^lost-/, '') };
  });
  const unrecorded = (byCopy.get(undefined) ?? []).filter(
    ({ takenAtMs }) => takenAtMs >= stateAtMs,
  );
  const newer = [...groupBy(unrecorded, ({ series }) => series ?? 'unknown')].map(
    ([copyOf, backups]) => ({
      copy: undefined,
      result: matchBackup(catalog, undefined, backups),
      copyOf,
    }),
  );
  return [...recorded, ...newer];
}

/** A global service's copies are disposable only if it had several, and nobody has backed them up. */
function isAwaitedByServices(
  tx: ReadTx,
  { kind, claim }: FormerCopy,
  outcomes: readonly Outcome[],
): boolean {
  if (kind !== 'node') return kind === 'slot';
  return (
    claim.awaitedBy.length > 0 ||
    outcomes.filter(({ copy }) => copy?.kind === 'node').length === 1 ||
    outcomes.some(({ result }) => typeof result !== 'string') ||
    policiesOf(tx.get('protection', claim.volume)).backup !== undefined
  );
}

function unsupported(claim: VolumeClaim): string | undefined {
  if (isBindName(claim.volume)) return BIND_SOURCE;
  return isPlain(claim) ? undefined : DRIVER_OPTIONS;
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

/** Joins the volumes that share a snapshot or a slot, or a global service on one node. */
function groupsOf(restores: readonly Restore[]): Restore[][] {
  const keysOf = ({ target, snapshotId, copy, copyOf = '' }: Restore) => {
    const users = copyOf ? copy?.services : copy?.claim.owners.map(ownerName);
    return [snapshotId, ...(users ?? [])].map((key) => `${target} ${copyOf} ${key}`);
  };
  const groups = new Map<string, Restore[]>();
  for (const backup of restores) {
    const group = [...new Set(keysOf(backup).flatMap((key) => groups.get(key) ?? [])), backup];
    for (const key of group.flatMap(keysOf)) groups.set(key, group);
  }
  return [...new Set(groups.values())];
}
