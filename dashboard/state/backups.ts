// What is backed up, and when.

import type { BackupTargetObject } from '../../common/api/data/backups.ts';
import type {
  VolumeBackupObject,
  VolumeProtectionObject,
} from '../../common/api/data/volume-policies.ts';
import { Schedule } from '../../common/formats/cron/schedule.ts';
import type { Status } from './status.ts';

/** The backups that one policy asks for. */
export interface Series {
  /** Empty for the cluster's state. */
  readonly volume: string;
  readonly target: string;
  /** With its time zone; empty for manual backups only. */
  readonly schedule: string;
  readonly keep: string;
  readonly lastAt: string | undefined;
  readonly nextAt: string | undefined;
  readonly error: string | undefined;
  readonly status: Status;
}

/** Failing ones first. */
export function backupSeries(
  targets: readonly BackupTargetObject[],
  protections: readonly VolumeProtectionObject[],
  now = Date.now(),
): Series[] {
  const ofVolumes = protections.flatMap(({ Volume, Backup }) =>
    Backup ? [seriesOf(Volume, Backup, now)] : [],
  );
  const ofCluster = targets
    .filter((target) => target.Cluster.Schedule || target.LastClusterBackupAt || target.Error)
    .map(({ Name: Target, Cluster, LastClusterBackupAt: LastSuccessAt, Error: error }) =>
      seriesOf(
        '',
        { ...Cluster, Target, Timezone: Cluster.TimeZone, LastSuccessAt, Error: error },
        now,
      ),
    );
  return [...ofVolumes, ...ofCluster].sort((a, b) => Number(!a.error) - Number(!b.error));
}

function seriesOf(volume: string, backup: VolumeBackupObject, now: number): Series {
  const {
    Target: target,
    Schedule: cron,
    Keep: keep,
    LastSuccessAt: lastAt,
    Error: error,
  } = backup;
  const zone = backup.Timezone || 'UTC';
  const settled: Status = lastAt
    ? { tone: 'ok', label: 'backed up' }
    : {
        tone: 'warn',
        label: backup.FormerTarget ? `only on ${backup.FormerTarget}` : 'no backup yet',
      };
  return {
    volume,
    target,
    schedule: cron && `${cron} ${zone}`,
    keep,
    lastAt,
    get nextAt() {
      return cron ? nextInstant(cron, zone, now) : undefined;
    },
    error,
    status: error ? { tone: 'bad', label: 'failing' } : settled,
  };
}

function nextInstant(cron: string, zone: string, now: number): string | undefined {
  try {
    const at = new Schedule(cron, zone).next(now);
    return Number.isFinite(at) ? new Date(at).toISOString() : undefined;
  } catch {
    // The browser's time zone database may lack the zone.
    return undefined;
  }
}
