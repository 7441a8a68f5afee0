// A batch is the restores of one stack. No writer stops until all are staged, and none starts until all are installed.

import type { BackupRun } from '../../../proto/gen/swarm/backups.ts';
import { isUnfinished, mayBeHalfInstalled } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';

export function runsOfBatch(tx: ReadTx, batchId: string | undefined): BackupRun[] {
  return batchId ? [...tx.all('backupRun')].filter((run) => run.batchId === batchId) : [];
}

/** The other unfinished runs of the run's batch. */
export function peersOf(tx: ReadTx, { id, batchId }: BackupRun): BackupRun[] {
  return runsOfBatch(tx, batchId).filter((run) => run.id !== id && isUnfinished(run));
}

/** Whether a peer has yet to finish the run's phase. */
export function isAheadOfPeers(tx: ReadTx, run: BackupRun): boolean {
  return peersOf(tx, run).some(
    ({ phase, isAtBarrier }) => phase < run.phase || (phase === run.phase && !isAtBarrier),
  );
}

/** From then on, giving up would leave the stack with data of two different times. */
export function mayPeerBeInstalled(tx: ReadTx, { id, batchId }: BackupRun): boolean {
  return runsOfBatch(tx, batchId).some((run) => run.id !== id && mayBeHalfInstalled(run));
}
