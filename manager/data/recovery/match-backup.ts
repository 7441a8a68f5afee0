// Which of a name's backups holds the data that a record describes. See docs/internals/backups.md#cluster-backups.

import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import { shortBackupId } from '../../../common/data/backups/text.ts';
import {
  type CopyVersion,
  dataVersionOf,
  descends,
  hasLostMost,
  NO_SIZE,
  wasEmptiedSince,
} from '../../../common/data/lineage.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { mayShrink } from '../../model/volumes/copies/lineage.ts';
import { provenanceOf } from '../../model/volumes/copies/provenance.ts';
import { generationsOf, stampOf } from '../../model/volumes/copy-state.ts';
import type { ReadTx } from '../../store/types.ts';

export interface ChosenBackup extends StoredBackup {
  readonly target: string;
  /** What a user should know about this choice. */
  readonly notes: readonly string[];
}

export interface Catalog {
  /** The lost cluster's state at `stateAtMs`. */
  readonly tx: ReadTx;
  readonly stateAtMs: number;
  /** Of all volumes, complete, newest first. */
  readonly backups: readonly ChosenBackup[];
}

/** Returns the backup, or why there is none. `named` are the candidates, newest first. */
export function matchBackup(
  catalog: Catalog,
  claim: VolumeClaim | undefined,
  named: readonly ChosenBackup[],
): ChosenBackup | string {
  const [latest] = named;
  // The node has other data than the owners wrote, so the record no longer has their ID.
  const chosen = !claim || claim.isReplaced ? latest : backupOfRecord(catalog, claim, named);
  if (chosen) return withNote(chosen, emptiedNote(catalog.tx, chosen, named));
  if (!latest) return 'it has no backup';
  const doubt = idOf(latest)
    ? 'its backups are of other data, from before it was created again'
    : 'its backups have no data ID and are older than its record, so it was probably created again';
  return `${doubt}; the latest is ${shortBackupId(latest.id)}`;
}

export function withNote(backup: ChosenBackup, note: string | false | undefined): ChosenBackup {
  return note ? { ...backup, notes: [...backup.notes, note] } : backup;
}

function backupOfRecord(
  { tx, stateAtMs, backups }: Catalog,
  claim: VolumeClaim,
  named: readonly ChosenBackup[],
): ChosenBackup | undefined {
  const stamp = stampOf(claim);
  const home = claim.expected ?? (stamp && dataVersionOf(stamp));
  const provenance = provenanceOf(tx, claim);
  const own = named.filter(
    (one) =>
      home &&
      idOf(one) === home.dataId &&
      versionOf(one).generation >= (provenance?.generation ?? 0),
  );
  const related = own.filter((one) => home && isRelated(home, versionOf(one)));
  const bornAtMs = provenance ? Infinity : earliestBackupTime(tx, claim, named);
  const isCandidate = (one: ChosenBackup) => {
    if (own.includes(one)) return related.length === 0 || related.includes(one);
    return one.takenAtMs > stateAtMs || ((!home || !idOf(one)) && one.takenAtMs >= bornAtMs);
  };
  const chosen = named.find(isCandidate);
  if (chosen) {
    const [newest = chosen] = own;
    if (!idOf(chosen))
      return withNote(chosen, 'the backup has no data ID: it was matched by its name and time');
    if (!own.includes(chosen))
      return withNote(chosen, home && 'the volume got other data after the state was backed up');
    if (related.length === 0)
      return withNote(chosen, "the backup is from another branch of the volume's history");
    const skipped = `the newer backup ${shortBackupId(newest.id)} is from another branch of the volume's history`;
    return withNote(chosen, newest !== chosen && skipped);
  }
  // It may have been restored under another name.
  const source = backups.find(({ id }) => id === provenance?.backupId);
  if (source)
    return withNote(
      { ...source, volume: claim.volume },
      'the volume was restored from this backup, and has none of its own yet',
    );
  const [former] = (provenance?.dataIds ?? []).flatMap((id) =>
    named.filter((one) => idOf(one) === id),
  );
  return former && withNote(former, 'the backup is from before the volume was restored or adopted');
}

/** A higher generation is a user's choice, such as a promotion, which the state may have missed. */
function isRelated(home: CopyVersion, backup: CopyVersion): boolean {
  return (
    backup.generation > home.generation ||
    descends(home, backup) !== 'no' ||
    descends(backup, home) !== 'no'
  );
}

/** As far as the state shows, no earlier backup is of this data. It decides for backups without an ID. */
function earliestBackupTime(
  tx: ReadTx,
  claim: VolumeClaim,
  named: readonly ChosenBackup[],
): number {
  const records = generationsOf(tx, claim);
  // A move, a promotion or a restore creates a later record for older data.
  const first = records.find((one) => (stampOf(one)?.generation ?? 1) === 1 && !one.isRestored);
  const createdAtMs = first?.meta?.createdAt?.getTime() ?? 0;
  // So does a machine that joins again, but then the policy's status has survived, and no other data is known.
  const lastSuccessAt = tx.get('protection', claim.volume)?.backups?.lastSuccessAt;
  const hasRejoined =
    (lastSuccessAt?.getTime() ?? Infinity) < createdAtMs &&
    tx.find('claim', { volume: claim.volume }).length === records.length;
  const foreign = named.find((one) => idOf(one) && idOf(one) !== stampOf(claim)?.id);
  const afterForeign = foreign && claim.stamp ? foreign.takenAtMs : 0;
  return Math.max(hasRejoined && claim.stamp ? 0 : createdAtMs, afterForeign);
}

function emptiedNote(
  tx: ReadTx,
  chosen: ChosenBackup,
  named: readonly ChosenBackup[],
): string | undefined {
  if (mayShrink(tx, chosen.volume)) return undefined;
  const sizeOf = (one: ChosenBackup) => one.version?.lineage?.size ?? NO_SIZE;
  const earlier = named.filter((one) => wasEmptiedSince(versionOf(chosen), versionOf(one)));
  const full = earlier.find((one) => hasLostMost(sizeOf(chosen), sizeOf(one))) ?? earlier[0];
  return (
    full &&
    `the backup is from after the volume lost most of its files: to get the last full one, run "swarmctl backup restore --target ${full.target} --backup ${shortBackupId(full.id)} ${full.volume}" afterwards`
  );
}

function versionOf({ version }: StoredBackup): CopyVersion {
  return version ?? { dataId: '', generation: 0 };
}

function idOf(backup: StoredBackup): string {
  return versionOf(backup).dataId;
}
