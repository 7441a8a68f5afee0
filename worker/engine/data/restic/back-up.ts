import type { BackupJob } from '../../../../common/data/backups/jobs.ts';
import type { JobOptions } from '../../../../common/data/backups/snapshot.ts';
import type { StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import { dataVersionOf } from '../../../../common/data/lineage.ts';
import type { VolumeSnapshots } from '../snapshot/snapshots.ts';
import { newAttempt } from './catalog.ts';
import { BACKUP_NAMES, writeManifest } from './manifest.ts';
import { GroupProgress } from './progress.ts';
import type { Repository } from './repository.ts';

/** Takes a snapshot of a group, and stores each of its volumes as one restic snapshot. */
export async function backUpGroup(
  snapshots: Pick<VolumeSnapshots, 'use'>,
  repository: Repository,
  { clusterId, node, series, snapshot, stacks, takenAtMs, trigger }: BackupJob,
  options: JobOptions,
): Promise<StoredBackup[]> {
  options.onProgress({ step: 'snapshot', bytes: 0, totalBytes: 0 });
  // This also finds an unusable target before any writer is paused.
  await repository.unlock(options.signal);
  return snapshots.use(snapshot, 'backup', options, async ({ id, volumes }, dirOf, signal) => {
    const shared = { clusterId, snapshotId: id, group: volumes.map(({ name }) => name) };
    const owners = new Map(Object.entries(stacks));
    const attempt = newAttempt();
    const progress = new GroupProgress(volumes, options.onProgress);
    const stored: StoredBackup[] = [];
    for (const [at, { bytes, labels, name, stamp }] of volumes.entries()) {
      const dir = dirOf(name);
      await writeManifest(dir, { labels });
      const tags = {
        ...shared,
        volume: name,
        stack: owners.get(name) ?? '',
        ...(node && { node }),
        ...(series && { series }),
        ...(trigger && { trigger }),
        version: dataVersionOf(stamp),
      };
      const source = { dir, names: BACKUP_NAMES, tags, takenAtMs, attempt, diskBytes: bytes };
      stored.push(await repository.backUp(source, { signal, onProgress: progress.of(at) }));
    }
    return stored;
  });
}
