import type { StoredBackup } from '../../common/data/backups/stored-backup.ts';
import type { Cluster } from '../../proto/gen/swarm/objects.ts';

/** Whether a backup is the cluster's own, or an ancestor's from before the recovery. */
export function isOwnOrInherited(
  { id, ancestors }: Pick<Cluster, 'id' | 'ancestors'>,
  { clusterId, takenAtMs }: Pick<StoredBackup, 'clusterId' | 'takenAtMs'>,
): boolean {
  const ancestor = ancestors.find((one) => one.clusterId === clusterId);
  return clusterId === id || takenAtMs <= (ancestor?.forkedAt?.getTime() ?? -Infinity);
}
