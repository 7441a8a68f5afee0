// What an unfinished restore means for the tasks and the copies of its volumes.

import { conflict } from '../../../common/base/errors.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import type { Task, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { ownedCopy } from './claims.ts';
import { copyState, isOnLostNode } from './copy-state.ts';
import { slotOf, volumeNames } from './holds.ts';
import { awaitedCopies } from './lost-data.ts';

export function isUnfinished({ phase }: BackupRun): boolean {
  return phase < Phase.COMPLETED;
}

export function isUnfinishedRestore(run: BackupRun): boolean {
  return run.type === Type.RESTORE && isUnfinished(run);
}

/** A name has at most one unfinished restore, except that a recovery has one for each per-node copy. */
export function restoreOf(tx: ReadTx, volume: string): BackupRun | undefined {
  return tx.find('backupRun', { volume }).find(isUnfinishedRestore);
}

export function mayBeHalfInstalled({ installingOn }: BackupRun): boolean {
  return installingOn.length > 0;
}

/** Whether the copy has data with which a task could start now. */
export function isAvailable(tx: ReadTx, claim: VolumeClaim): boolean {
  return (
    claim.stamp !== undefined &&
    !claim.isReleased &&
    copyState(claim) === 'current' &&
    !isOnLostNode(tx, claim)
  );
}

export interface TaskRestore {
  readonly run: BackupRun;
  readonly volume: string;
  /** The task may start with these meanwhile. Anywhere else it would start empty. */
  readonly copies: readonly VolumeClaim[];
}

/** The unfinished restores of a task's volumes, whatever their policy and the service's mode. */
export function restoresOfTask(tx: ReadTx, task: Task): TaskRestore[] {
  if (tx.count('backupRun') === 0) return [];
  return volumeNames(tx, task).flatMap((volume): TaskRestore[] => {
    const run = restoreOf(tx, volume);
    if (!run) return [];
    // A hold keeps tasks off the node of this one.
    if (run.copyOf) return [{ run, volume, copies: usableCopies(tx, task, volume) }];
    if (run.isRecovery || run.phase >= Phase.STOPPING || mayBeHalfInstalled(run))
      return [{ run, volume, copies: [] }];
    const own = ownedCopy(tx, volume, slotOf(task));
    const copies = own ? [own] : tx.find('claim', { volume });
    return [{ run, volume, copies: copies.filter((claim) => isAvailable(tx, claim)) }];
  });
}

/** The lost copy that a global service's task waits for, because its node has none. */
export function lostCopyOfTask(tx: ReadTx, task: Task): VolumeClaim | undefined {
  const { service, slot } = slotOf(task);
  if (slot > 0) return undefined;
  return volumeNames(tx, task)
    .flatMap((volume) => awaitedCopies(tx, volume))
    .find((lost) => lost.awaitedBy.includes(service) && !usableCopies(tx, task, lost.volume)[0]);
}

function usableCopies(tx: ReadTx, { nodeId }: Task, volume: string): VolumeClaim[] {
  return tx
    .find('claim', { volume })
    .filter((claim) => (!nodeId || claim.nodeId === nodeId) && isAvailable(tx, claim));
}

/** Why a task waits, as "problem: remedy". */
export function awaitingRestore({ run, volume }: TaskRestore): string {
  const cause = run.error && ` (${run.error.split('\n')[0]})`;
  return `${beingRestored(run, volume)}${cause}: follow it with "swarmctl backup wait ${run.id}"`;
}

export function beingRestored({ target }: BackupRun, volume: string): string {
  return `volume ${volume} is being restored from target ${target}`;
}

export function cancelCommand({ id }: BackupRun): string {
  return `swarmctl backup cancel ${id}`;
}

export function requireNoRestore(tx: ReadTx, volume: string): void {
  const run = restoreOf(tx, volume);
  if (!run) return;
  const cancel = mayBeHalfInstalled(run) ? '.' : `, or run: ${cancelCommand(run)}`;
  throw conflict(beingRestored(run, volume), `Wait for the restore${cancel}`);
}
