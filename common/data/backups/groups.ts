import { groupBy } from '../../base/group-by.ts';
import type { StoredBackup } from './stored-backup.ts';

/** The backups that shared a pause with `backup`, itself included. Undefined if any is missing. */
export function completeGroupOf(
  backups: readonly StoredBackup[],
  backup: StoredBackup,
): StoredBackup[] | undefined {
  const peers = backups.filter(
    ({ clusterId, snapshotId }) =>
      snapshotId === backup.snapshotId && clusterId === backup.clusterId,
  );
  const names = [...new Set(backup.group)].filter((name) => name !== backup.volume);
  const others = names.flatMap((name) => peers.find(({ volume }) => volume === name) ?? []);
  return others.length === names.length ? [backup, ...others] : undefined;
}

/** The newest complete group with `volume`, whose backup comes first. */
export function latestCompleteGroup(
  backups: readonly StoredBackup[],
  volume: string,
): StoredBackup[] | undefined {
  const bySnapshot = groupBy(backups, ({ snapshotId }) => snapshotId);
  const own = backups.filter((backup) => backup.volume === volume);
  for (const backup of own.sort((a, b) => b.takenAtMs - a.takenAtMs)) {
    const group = completeGroupOf(bySnapshot.get(backup.snapshotId) ?? [], backup);
    if (group) return group;
  }
  return undefined;
}
