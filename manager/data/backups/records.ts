// The stored runs, and the transaction that ends one.

import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { byLastWrite } from '../../model/meta.ts';
import { isUnfinished } from '../../model/volumes/restores.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { type Copy, releaseHold } from '../holds/holds.ts';
import { mayPeerBeInstalled, peersOf } from './batch.ts';
import { type Series, seriesOfGroup, updateStatus } from './schedules/series.ts';
import { targetNamed } from './targets/calls.ts';

const FIRST_RETRY_MS = 60_000;
/** Keeps a transaction within its limit of changes. */
const TRIMMED_AT_ONCE = 10;

export function unfinishedRuns(tx: ReadTx): BackupRun[] {
  return [...tx.all('backupRun')].filter(isUnfinished);
}

/** Unfinished, or awaiting cleanup. */
export function pendingRuns(tx: ReadTx): BackupRun[] {
  return [...tx.all('backupRun')].filter(isPending);
}

export function isBackup({ type }: BackupRun): boolean {
  return type === Type.BACKUP || type === Type.CLUSTER_BACKUP;
}

export function namesOf({ volumes }: BackupRun): string[] {
  return [...new Set(volumes.map(({ name }) => name))];
}

/** Equal for runs that repeat each other. */
export function jobKey(run: BackupRun): string {
  const subjects = [...namesOf(run), ...run.named.map(({ id }) => id)];
  return [run.type, run.target, run.readsData, run.isExtra, run.copyOf, ...subjects.sort()].join(
    '/',
  );
}

/** The owner of all the volumes; empty if they have several. */
export function commonStack(volumes: readonly { readonly stack: string }[]): string {
  const [stack = '', ...others] = new Set(volumes.map((volume) => volume.stack));
  return others.length > 0 ? '' : stack;
}

export function copiesOfRun(run: BackupRun): Copy[] {
  return namesOf(run).map((volume) => ({ volume, nodeId: run.nodeId }));
}

/** Releases the run's holds, and records a failure where it outlasts the run's record. */
export function endRun(
  tx: WriteTx,
  run: BackupRun,
  outcome: Pick<BackupRun, 'phase' | 'error'>,
  now: number,
): void {
  trimRecords(tx);
  const ended = { ...run, ...outcome, finishedAt: new Date(now) };
  tx.update('backupRun', ended);
  for (const copy of copiesOfRun(run)) releaseHold(tx, copy, run.id);
  if (run.type === Type.VERIFY) recordVerification(tx, ended);
  if (isBackup(run) && ended.phase === Phase.FAILED) recordFailure(tx, ended, now);
  if (ended.phase === Phase.COMPLETED || mayPeerBeInstalled(tx, run)) return;
  // A batch that has replaced nothing ends as a whole: each run cancels the next.
  const [peer] = peersOf(tx, run);
  if (peer) endRun(tx, peer, { phase: Phase.CANCELLED, error: '' }, now);
}

/** Ends a run that lost a node or the leader. A scheduled one is retried, and fails only if that persists. */
export function interruptRun(tx: WriteTx, run: BackupRun, error: string, now: number): void {
  const series = run.isScheduled ? seriesOfGroup(tx, run.target, namesOf(run)) : [];
  const isBrief = ({ status: { failedAt = new Date(now), failures } }: Series) =>
    now - failedAt.getTime() < BACKUP_RUN_LIMITS.outage.max * 1_000 &&
    failures < BACKUP_RUN_LIMITS.retries.max;
  if (series.length > 0 && series.every(isBrief)) {
    endRun(tx, run, { phase: Phase.CANCELLED, error: `interrupted, to be retried: ${error}` }, now);
    recordFailure(tx, { ...run, error: '' }, now);
  } else endRun(tx, run, { phase: Phase.FAILED, error }, now);
}

function isPending(run: BackupRun): boolean {
  return isUnfinished(run) || run.stagedOn.length > 0;
}

function recordFailure(tx: WriteTx, run: BackupRun, now: number): void {
  for (const series of seriesOfGroup(tx, run.target, namesOf(run))) {
    const { failures, failedAt = new Date(now) } = series.status;
    const retryAt =
      failures < BACKUP_RUN_LIMITS.retries.max
        ? new Date(now + FIRST_RETRY_MS * 4 ** failures)
        : undefined;
    updateStatus(tx, series, {
      error: run.error || series.status.error,
      failedAt,
      ...(run.isScheduled && { failures: failures + 1, retryAt }),
    });
  }
}

/** A check of the structure says nothing about damaged data that an earlier run found. */
function recordVerification(tx: WriteTx, run: BackupRun): void {
  const target = targetNamed(tx, run.target);
  if (!target || run.phase === Phase.CANCELLED) return;
  if (target.failedVerification?.readsData && !run.readsData) return;
  // An unreachable target is still damaged.
  const foundDamage = run.foundDamage ?? target.failedVerification?.foundDamage;
  const failedVerification = run.phase === Phase.FAILED ? { ...run, foundDamage } : undefined;
  if (failedVerification !== target.failedVerification)
    tx.update('backupTarget', { ...target, failedVerification });
}

/** Scheduled runs go first once they fill half of the records, so that they cannot evict a user's. */
function trimRecords(tx: WriteTx): void {
  const { max } = BACKUP_RUN_LIMITS.records;
  const finished = [...tx.all('backupRun')].filter((run) => !isPending(run)).sort(byLastWrite);
  const excess = Math.min(finished.length + 1 - max, TRIMMED_AT_ONCE);
  if (excess <= 0) return;
  const scheduled = finished.filter(({ isScheduled }) => isScheduled);
  for (const { id } of (scheduled.length > max / 2 ? scheduled : finished).slice(0, excess))
    tx.remove('backupRun', id);
}
