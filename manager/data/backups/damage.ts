// A backup reuses the data that a repository's index lists. Once some of that is lost, new backups may lack it too.

import { isSwarmError } from '../../../common/base/errors.ts';
import { type BackupRun, BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import { storesLineage } from '../../model/volumes/copies/lineage.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { targetNamed } from './targets/calls.ts';

/** For the run that has failed with `cause`. */
export function damageIn(tx: WriteTx, cause: unknown): Pick<BackupRun, 'foundDamage'> {
  return isSwarmError(cause, 'SWM_DAMAGED') && storesLineage(tx) ? { foundDamage: true } : {};
}

/** The target counts as damaged until a verification passes. */
export function recordDamage(tx: WriteTx, run: BackupRun, error: string, now: number): void {
  const target = targetNamed(tx, run.target);
  const known = target?.failedVerification;
  if (!target || (known?.foundDamage && (known.readsData || !run.readsData))) return;
  const failedVerification = { ...run, error, phase: Phase.FAILED, finishedAt: new Date(now) };
  tx.update('backupTarget', { ...target, failedVerification });
}

/** Why a backup that was stored on this target is no success, and must expire no other. */
export function damageError(tx: ReadTx, name: string): string | undefined {
  const { foundDamage, readsData } = targetNamed(tx, name)?.failedVerification ?? {};
  if (!foundDamage) return undefined;
  return `the backup is stored, but may not be restorable, because target ${name} is damaged
Run "restic repair index" on it and back up again. Remove the backups that stay damaged with "swarmctl backup rm", until "swarmctl backup verify ${readsData ? '--read-data ' : ''}${name}" passes. No backup expires meanwhile.`;
}
