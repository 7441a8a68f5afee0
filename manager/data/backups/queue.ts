// When a queued run may start. The stored phases are the locks, so they survive a failover.

import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { byLastWrite } from '../../model/meta.ts';
import { isUnfinishedRestore } from '../../model/volumes/restores.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { peersOf } from './batch.ts';
import { isBackup, namesOf, pendingRuns, unfinishedRuns } from './records.ts';
import { isPruneOverdue } from './retention.ts';

function usesRepository({ phase, isAtBarrier }: BackupRun): boolean {
  return !isAtBarrier && [Phase.SNAPSHOTTING, Phase.TRANSFERRING, Phase.PRUNING].includes(phase);
}

export function mayStart(tx: ReadTx, run: BackupRun, now: number): boolean {
  const others = unfinishedRuns(tx).filter(({ id }) => id !== run.id);
  const working = others.filter(usesRepository);
  const sharing = working.filter(({ target }) => target === run.target);
  if (sharing.some(isExclusive)) return false;
  if (isExclusiveType(run)) return sharing.length === 0;
  if (run.type === Type.RESTORE)
    return working.filter(isUnfinishedRestore).length < BACKUP_RUN_LIMITS.restores.max;
  const backups = working.filter((other) => isBackup(other) && !isExclusive(other));
  if (backups.length >= BACKUP_RUN_LIMITS.backups.max) return false;
  if (backups.some((other) => backsUpSameData(run, other))) return false;
  if (sharing.length === 0) return true;
  // Overlapping backups would otherwise keep exclusive work waiting forever.
  const isAwaited = others.some(
    (other) => isExclusiveType(other) && other.target === run.target && byLastWrite(other, run) < 0,
  );
  return !isAwaited && !isPruneOverdue(tx, run.target, now);
}

/** Pruning also gives way to a restore that is ready to start. */
export function mayPrune(tx: ReadTx, { id, target }: BackupRun): boolean {
  const isReadyRestore = (run: BackupRun) =>
    run.type === Type.RESTORE && run.phase === Phase.QUEUED && !run.error;
  return !unfinishedRuns(tx).some(
    (run) => run.id !== id && run.target === target && (usesRepository(run) || isReadyRestore(run)),
  );
}

export function backsUpSameData(a: BackupRun, b: BackupRun): boolean {
  if (a.type !== b.type) return false;
  return a.type === Type.CLUSTER_BACKUP || namesOf(a).some((name) => namesOf(b).includes(name));
}

/** restic's prune and check take its exclusive lock. */
function isExclusive(run: BackupRun): boolean {
  return isExclusiveType(run) || run.phase === Phase.PRUNING;
}

function isExclusiveType({ type }: BackupRun): boolean {
  return type === Type.VERIFY || type === Type.REMOVAL;
}

/** The runs that a change may start, advance or end. */
export function runsAffectedBy(change: StoreChange, tx: ReadTx): BackupRun[] {
  if (change.kind === 'backupTarget') return change.type === 'remove' ? pendingRuns(tx) : [];
  if (change.kind !== 'backupRun' || change.type === 'remove') return [];
  const run = change.object;
  if (change.type === 'create') return [run];
  if (change.old.phase === run.phase && change.old.isAtBarrier === run.isAtBarrier) return [];
  if (usesRepository(run) && run.phase !== Phase.PRUNING) return [run];
  const queued = unfinishedRuns(tx).filter(({ phase }) => phase === Phase.QUEUED);
  return [run, ...queued, ...peersOf(tx, run).filter(({ isAtBarrier }) => isAtBarrier)];
}
