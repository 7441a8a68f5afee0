// Decides when a series starts a backup. The run and the cursor are one transaction, so a failover repeats none.

import { newId } from '../../../../common/base/ids.ts';
import type { Random } from '../../../../common/base/random.ts';
import { scheduleOf } from '../../../../common/data/backups/backup-schedule.ts';
import { isKnownTimeZone } from '../../../../common/formats/cron/time-zone.ts';
import { BACKUP_RUN_LIMITS } from '../../../../common/limits/backup-runs.ts';
import type { BackupPolicy, ScheduleStatus } from '../../../../proto/gen/swarm/protection.ts';
import type { Key } from '../../../controller/controller.ts';
import { raiseRequiredLevel } from '../../../model/nodes/cluster-level.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { PER_NODE_FEATURE_LEVEL } from '../../../model/volumes/copies/per-node.ts';
import type { WriteTx } from '../../../store/types.ts';
import { planBackup } from '../backup-plan.ts';
import { backsUpSameData } from '../queue.ts';
import { isBackup, namesOf, unfinishedRuns } from '../records.ts';
import { targetNamed } from '../targets/calls.ts';
import { putStatus, type Series, seriesAt, seriesOfGroup, updateStatus } from './series.ts';

/** A cursor further ahead was written by a wrong clock, and would suspend the backups. */
const SKEW_MAX_MS = 3_600_000;
/** Leaves space in the queue for users' runs. */
const QUEUED_MAX = BACKUP_RUN_LIMITS.unfinished.max / 5;

export const QUEUE_FULL = 'it waits for other runs';

/** The first instant for which no backup has started. Infinity without a schedule. */
export function nextInstant({ policy, status }: Series): number {
  if (!status.handledUntil || status.schedule !== scheduleKey(policy)) return Infinity;
  // The manager that accepted the zone may have another time zone database.
  const timeZone = policy.timeZone && isKnownTimeZone(policy.timeZone) ? policy.timeZone : '';
  return scheduleOf({ ...policy, timeZone })?.next(status.handledUntil.getTime()) ?? Infinity;
}

/** Starts the backup that is due. Returns when the next is due, which is in the past while one waits. */
export function advanceSchedule(tx: WriteTx, key: Key, now: number, random: Random): number {
  const stored = seriesAt(tx, key);
  putStatus(tx, key, stored && withCursor(stored, now));
  const series = seriesAt(tx, key);
  if (!series) return Infinity;
  const due = dueAt(series);
  if (due > now) return due;
  const obstacle = startDue(tx, series, now, random);
  const current = seriesAt(tx, key) ?? series;
  updateStatus(tx, current, { obstacle });
  return dueAt(current);
}

function dueAt(series: Series): number {
  return Math.min(nextInstant(series), series.status.retryAt?.getTime() ?? Infinity);
}

function scheduleKey({ schedule, timeZone }: BackupPolicy): string {
  return `${schedule} ${timeZone}`.trim();
}

/** A new schedule applies from now on. */
function withCursor({ policy, status }: Series, now: number): ScheduleStatus {
  const schedule = scheduleKey(policy);
  const isValid = (status.handledUntil?.getTime() ?? Infinity) <= now + SKEW_MAX_MS;
  if (isValid && status.schedule === schedule) return status;
  return { ...status, schedule, handledUntil: new Date(now), obstacle: '', retryAt: undefined };
}

/** Returns why the backup has to wait, or nothing. */
function startDue(tx: WriteTx, series: Series, now: number, random: Random): string {
  const target = targetNamed(tx, series.policy.target);
  if (!target) return `backup target ${series.policy.target} does not exist`;
  const run = planBackup(tx, series.volume, nameOf(target.spec));
  if ('obstacle' in run) {
    if (run.hasData) return run.obstacle;
    markHandled(tx, series, now);
    return '';
  }
  const backups = unfinishedRuns(tx).filter(isBackup);
  if (backups.some((other) => other.target === run.target && backsUpSameData(run, other)))
    return 'the previous backup has not finished';
  if (backups.filter(({ isScheduled }) => isScheduled).length >= QUEUED_MAX) return QUEUE_FULL;
  if (run.volumes.some(({ nodeId }) => nodeId)) raiseRequiredLevel(tx, PER_NODE_FEATURE_LEVEL);
  tx.create('backupRun', { ...run, id: newId(random), isScheduled: true });
  for (const member of seriesOfGroup(tx, run.target, namesOf(run))) markHandled(tx, member, now);
  return '';
}

/** One backup stands for all instants that have passed. */
function markHandled(tx: WriteTx, series: Series, now: number): void {
  const isNewInstant = nextInstant(series) <= now;
  updateStatus(tx, series, {
    obstacle: '',
    retryAt: undefined,
    ...(isNewInstant && { handledUntil: new Date(now), failures: 0 }),
  });
}
