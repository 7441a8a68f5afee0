import { isStandbyOverdue, policiesOf, type ReadTx, standbyAgeMs } from '../../manager/index.ts';
import type { ScheduleStatus } from '../../proto/gen/swarm/protection.ts';
import type { AddSample } from './samples.ts';

export const BACKUP_HELP = {
  swarm_volume_standby_age_seconds: "Age of a volume's standby copy, in seconds.",
  swarm_volume_standby_overdue: "1 if a volume's standby copy is overdue, otherwise 0.",
  swarm_volume_standby_pause_seconds:
    "Pause of a volume's writers for its standby copy, in seconds.",
  swarm_volume_standby_sent_bytes: "Bytes sent in the last update of a volume's standby copy.",
  swarm_volume_backup_last_success_timestamp_seconds:
    'Last successful backup of a volume, in Unix seconds; 0 before the first.',
  swarm_volume_backup_failed: '1 if the last backup of a volume failed, otherwise 0.',
  swarm_cluster_backup_last_success_timestamp_seconds:
    'Last successful backup of the cluster state, in Unix seconds; 0 before the first.',
  swarm_cluster_backup_failed: '1 if the last backup of the cluster state failed, otherwise 0.',
} as const;

type Add = AddSample<keyof typeof BACKUP_HELP>;

export function* collectBackups(tx: ReadTx, now: number, add: Add): Generator<void> {
  for (const record of [...tx.all('protection')]) {
    const labels = { volume: record.id };
    const { standby, backup } = policiesOf(record);
    const copy = record.standby?.copy;
    if (standby) add('swarm_volume_standby_overdue', labels, isStandbyOverdue(record, now) ? 1 : 0);
    if (copy) {
      add('swarm_volume_standby_age_seconds', labels, (standbyAgeMs(record, now) ?? 0) / 1_000);
      add('swarm_volume_standby_pause_seconds', labels, copy.pausedMs / 1_000);
      add('swarm_volume_standby_sent_bytes', labels, copy.sentBytes);
    }
    if (backup) addStatus('volume', { ...labels, target: backup.target }, record.backups, add);
    yield;
  }
  for (const { spec, clusterBackups } of tx.all('backupTarget')) {
    if (spec?.cluster || clusterBackups)
      addStatus('cluster', { target: spec?.annotations?.name ?? '' }, clusterBackups, add);
  }
}

function addStatus(
  subject: 'volume' | 'cluster',
  labels: Readonly<Record<string, string>>,
  status: ScheduleStatus | undefined,
  add: Add,
): void {
  const seconds = (status?.lastSuccessAt?.getTime() ?? 0) / 1_000;
  add(`swarm_${subject}_backup_last_success_timestamp_seconds`, labels, seconds);
  add(`swarm_${subject}_backup_failed`, labels, status?.error ? 1 : 0);
}
