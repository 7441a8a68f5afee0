// Turns a user's request to remove backups into a run.

import type { Caller } from '../../../common/api/access/roles.ts';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { completeGroupOf } from '../../../common/data/backups/groups.ts';
import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import { shortBackupId } from '../../../common/data/backups/text.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import {
  BackupRun,
  type StartRemovalRequest,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import { cancelCommand, isUnfinishedRestore } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { authorizeRemoval, maySeeBackup } from './access.ts';
import { NoBackupError } from './other-targets.ts';
import { commonStack, unfinishedRuns } from './records.ts';
import { isForTarget } from './targets/spec.ts';

const LIST_HINT = '"swarmctl backup ls" lists the backups.';

export interface RemovalPlan {
  /** It has no ID yet. */
  readonly run: BackupRun;
  readonly backups: readonly StoredBackup[];
  /** Those that are the newest of their volume, which require `force`. */
  readonly newest: readonly StoredBackup[];
}

export function validateRemoval({ backupIds }: StartRemovalRequest): void {
  if (backupIds.length === 0 || backupIds.includes(''))
    throw invalid('a removal requires backup IDs', LIST_HINT);
  checkLimit(BACKUP_RUN_LIMITS.removed, 'backups', backupIds.length);
}

/** `listed` is all that the target has. `caller` is undefined for an admin. */
export function planRemoval(
  tx: ReadTx,
  { target, backupIds }: StartRemovalRequest,
  listed: readonly StoredBackup[],
  caller: Caller | undefined,
): RemovalPlan {
  const visible = [...listed, ...vanished(tx, target, listed)].filter(
    (one) => !caller || maySeeBackup(tx, caller, one),
  );
  const backups = [...new Set(backupIds.map((prefix) => resolve(visible, target, prefix)))];
  if (caller) for (const backup of backups) authorizeRemoval({ tx, caller }, backup);
  const run = BackupRun.fromPartial({
    type: Type.REMOVAL,
    target,
    named: backups.map(({ id, volume, stack }) => ({ id, volume, stack })),
    stack: commonStack(backups),
    warnings: splitGroups(visible, backups),
  });
  requireUnread(tx, run);
  const newest = newestOf(listed);
  return { run, backups, newest: backups.filter((one) => newest.has(one)) };
}

export function requireConfirmed({ newest: [first] }: RemovalPlan): void {
  if (!first) return;
  const subject = first.volume ? `volume ${first.volume}` : "the cluster's state";
  throw conflict(
    `backup ${shortBackupId(first.id)} is the newest of ${subject}`,
    'To remove it anyway, add --yes.',
  );
}

/** Throws if an unfinished restore reads one of the removal's backups. */
export function requireUnread(tx: ReadTx, removal: BackupRun): void {
  for (const restore of unfinishedRuns(tx).filter(isUnfinishedRestore)) {
    const id = sharedBackup(removal, restore);
    if (!id) continue;
    throw conflict(
      `backup ${shortBackupId(id)} is being restored`,
      `Wait for the restore, or run: ${cancelCommand(restore)}`,
    );
  }
}

/** Throws if an unfinished removal names one of the restore's backups. */
export function requireNoRemoval(tx: ReadTx, restore: BackupRun): void {
  for (const removal of unfinishedRuns(tx)) {
    const id = sharedBackup(removal, restore);
    if (id)
      throw conflict(
        `backup ${shortBackupId(id)} is being removed`,
        'Choose another with --backup.',
      );
  }
}

/** Whatever the targets' names, since two may have one address. */
function sharedBackup({ named }: BackupRun, { volumes }: BackupRun): string | undefined {
  return named.find(({ id }) => volumes.some(({ backupId }) => backupId === id))?.id;
}

function resolve(backups: readonly StoredBackup[], target: string, prefix: string): StoredBackup {
  const [backup, other] = backups.filter(({ id }) => id.startsWith(prefix));
  if (!backup)
    throw new NoBackupError('SWM_NOT_FOUND', `target ${target} has no backup ${prefix}`, {
      targets: [target],
      idPrefix: prefix,
      hint: LIST_HINT,
    });
  if (other) throw invalid(`backup ID ${prefix} is ambiguous`, LIST_HINT);
  return backup;
}

/** Kept backups that the target has lost, as in an interrupted removal. Naming one ends its finding. */
function vanished(tx: ReadTx, target: string, listed: readonly StoredBackup[]): StoredBackup[] {
  const ids = new Set(listed.map(({ id }) => id));
  const clusterId = [...tx.all('cluster')][0]?.id ?? '';
  return [...tx.all('protection')]
    .flatMap(({ backups }) => (backups && isForTarget(backups, target) ? backups.kept : []))
    .filter(({ backupId }) => !ids.has(backupId))
    .map(({ backupId: id, volume, version }) => ({
      id,
      snapshotId: id,
      clusterId,
      volume,
      version,
      stack: volumeOwnership(tx, volume)?.stack ?? '',
      group: [volume],
      takenAtMs: version?.lineage?.takenAtMs ?? 0,
      bytes: 0,
    }));
}

/** Of each series, the newest backup, and the newest of a complete snapshot, which a restore would choose. */
function newestOf(listed: readonly StoredBackup[]): Set<StoredBackup> {
  const snapshots = groupBy(listed, ({ snapshotId }) => snapshotId);
  const isComplete = (one: StoredBackup) =>
    completeGroupOf(snapshots.get(one.snapshotId) ?? [], one);
  const series = groupBy(
    listed.toSorted((a, b) => b.takenAtMs - a.takenAtMs),
    ({ clusterId, stack, volume, series = '' }) => `${clusterId}/${stack}/${volume}/${series}`,
  );
  return new Set(
    [...series.values()].flatMap((all) => [all[0] ?? [], all.find(isComplete) ?? []].flat()),
  );
}

function splitGroups(all: readonly StoredBackup[], removed: readonly StoredBackup[]): string[] {
  const snapshots = new Set(
    removed.filter(({ group }) => group.length > 1).map(({ snapshotId }) => snapshotId),
  );
  return all
    .filter((one) => snapshots.has(one.snapshotId) && !removed.includes(one))
    .map(
      ({ id, volume }) =>
        `backup ${shortBackupId(id)} of ${volume} is from the same snapshot: it can then be restored only with --alone, and may expire`,
    );
}
