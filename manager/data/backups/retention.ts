// Which backups await expiry. Pruning locks the repository, so the last backup to finish prunes for all.

import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import { wasEmptiedSince } from '../../../common/data/lineage.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { Retention } from '../../../proto/gen/swarm/protection.ts';
import { type KeptCopy, KeptCopy_Reason as Reason } from '../../../proto/gen/swarm/volumes.ts';
import { mayShrink, storesLineage } from '../../model/volumes/copies/lineage.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import type { Expiry } from './executor.ts';
import { unfinishedRuns } from './records.ts';
import { type Series, seriesOfGroup, seriesOfTarget, updateStatus } from './schedules/series.ts';

/** After this, a target's backups run one at a time, so that one of them finds it idle. */
const OVERDUE_MS = 6 * 3_600_000;

export type GroupExpiry = Omit<Expiry, 'clusterId'> & { readonly since: number };

/** The groups to expire, except those from which a restore is going to read. */
export function* dueExpiries(tx: ReadTx, target: string): Generator<GroupExpiry> {
  const needed = new Set(
    unfinishedRuns(tx)
      .filter((run) => run.type === Type.RESTORE && run.target === target)
      .flatMap(({ volumes }) => volumes.map(({ name, source }) => source || name)),
  );
  for (const { status } of seriesOfTarget(tx, target)) {
    const { unprunedSince, group: volumes } = status;
    if (!unprunedSince || volumes.some((name) => needed.has(name))) continue;
    const members = seriesOfGroup(tx, target, volumes);
    const keep = widestRetention(members);
    if (!keep) continue;
    yield {
      volumes,
      keep,
      since: unprunedSince.getTime(),
      mayShrink: volumes.filter((name) => mayShrink(tx, name)),
      dismissed: members.flatMap((member) => member.status.dismissed),
    };
  }
}

export function isPruneOverdue(tx: ReadTx, target: string, now: number): boolean {
  for (const { since } of dueExpiries(tx, target)) if (now - since > OVERDUE_MS) return true;
  return false;
}

export function isExpiring(tx: ReadTx, target: string, volume: string): boolean {
  return (
    unfinishedRuns(tx).some((run) => run.target === target && run.phase === Phase.PRUNING) &&
    seriesOfTarget(tx, target).some(
      ({ status }) => status.unprunedSince && status.group.includes(volume),
    )
  );
}

/** A failed expiry is repeated after the group's next backup. */
export function recordExpiry(
  tx: WriteTx,
  target: string,
  { volumes }: Pick<Expiry, 'volumes'>,
  pruneError: string,
): void {
  for (const series of seriesOfGroup(tx, target, volumes))
    updateStatus(tx, series, { unprunedSince: undefined, pruneError });
}

/** No decision reads these fields, so they need no feature level: an older manager may drop them. */
export function withExpired(run: BackupRun, backups: readonly StoredBackup[]): BackupRun {
  const added = backups.map(({ id, volume, stack, takenAtMs }) => ({
    id,
    volume,
    stack,
    takenAt: new Date(takenAtMs),
  }));
  const all = [...run.expired, ...added];
  const expired = all.slice(0, BACKUP_RUN_LIMITS.expired.max);
  const moreExpired = (run.moreExpired ?? 0) + all.length - expired.length;
  return { ...run, expired, moreExpired: moreExpired || undefined };
}

/** If the volume was emptied since the backup before, that one is its last full one. */
export function recordBackup(
  tx: WriteTx,
  target: string,
  { id, volume, version }: StoredBackup,
): void {
  const [series] = seriesOfGroup(tx, target, [volume]);
  if (!series || !version || !storesLineage(tx)) return;
  const { kept, last } = series.status;
  const isFirstLoss =
    last?.version &&
    wasEmptiedSince(version, last.version) &&
    !mayShrink(tx, volume) &&
    !kept.some(
      (one) =>
        one.reason === Reason.EMPTIED && one.version && wasEmptiedSince(version, one.version),
    );
  updateStatus(tx, series, {
    last: { volume, version, backupId: id, reason: Reason.EMPTIED },
    kept: (isFirstLoss ? [last, ...kept] : kept).slice(0, VOLUME_RECORD_LIMITS.keptBackups.max),
  });
}

/** Stores what an expiry has left, for the findings. */
export function recordKept(
  tx: WriteTx,
  target: string,
  volumes: readonly string[],
  all: readonly KeptCopy[],
): void {
  for (const series of seriesOfGroup(tx, target, volumes)) {
    // An expiry does not see the backups of the cluster from which this one was recovered.
    const { kept: before, last } = series.status;
    const inherited = before.filter(
      ({ reason, version, backupId }) =>
        reason === Reason.EMPTIED &&
        version?.dataId !== last?.version?.dataId &&
        !all.some((one) => one.backupId === backupId),
    );
    const kept = [...all, ...inherited]
      .filter(({ volume }) => volume === series.volume)
      .sort((a, b) => b.reason - a.reason)
      .slice(0, VOLUME_RECORD_LIMITS.keptBackups.max);
    if (kept.length === 0 || storesLineage(tx)) updateStatus(tx, series, { kept });
  }
}

/** A group is restored whole, so it keeps what any member keeps. Undefined to keep all. */
function widestRetention(members: readonly Series[]): Retention | undefined {
  const widest = { ...Retention.fromPartial({}) };
  for (const { policy } of members) {
    if (!policy.keep) return undefined;
    for (const rule of Object.keys(widest) as (keyof Retention)[])
      widest[rule] = Math.max(widest[rule], policy.keep[rule]);
  }
  return Object.values(widest).some(Boolean) ? widest : undefined;
}
