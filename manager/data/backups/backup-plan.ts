import { conflict, SwarmError } from '../../../common/errors.ts';
import {
  BackupRun,
  type RunVolume,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { beingRestored, restoreOf } from '../../model/volumes/restores.ts';
import {
  membersOf,
  type SnapshotObstacle,
  type SnapshotPlan,
  snapshotPlan,
} from '../../model/volumes/snapshot-group.ts';
import type { ReadTx } from '../../store/types.ts';
import { stackOfCopy } from './access.ts';
import { commonStack, namesOf } from './records.ts';

/** `snapshotPlan`, unless a restore is about to replace one of the volumes. */
function backupSnapshot(tx: ReadTx, volume: string): SnapshotPlan {
  for (const name of membersOf(tx, volume)) {
    const restore = restoreOf(tx, name);
    if (restore) return { obstacle: beingRestored(restore, name), hasData: true };
  }
  return snapshotPlan(tx, volume, 'backup');
}

/** The run, without an ID, that backs up the group of `volume`, or else the cluster's state. */
export function planBackup(
  tx: ReadTx,
  volume: string,
  target: string,
): BackupRun | SnapshotObstacle {
  if (!volume) return BackupRun.fromPartial({ type: Type.CLUSTER_BACKUP, target });
  const plan = backupSnapshot(tx, volume);
  if ('obstacle' in plan) return plan;
  const { nodeId } = plan;
  const volumes = plan.request.volumes.map(({ name }) => ({
    name,
    stack: stackOfCopy(tx, nodeId, name),
  }));
  return BackupRun.fromPartial({
    type: Type.BACKUP,
    target,
    nodeId,
    volumes,
    stack: commonStack(volumes),
  });
}

/** The snapshot of a stored run. Throws unless it covers the volumes and owners that were authorized. */
export function currentSnapshot(
  tx: ReadTx,
  run: BackupRun,
): Exclude<SnapshotPlan, SnapshotObstacle> {
  const plan = backupSnapshot(tx, namesOf(run)[0] ?? '');
  // Retryable: a node that has just registered, or the end of a move, takes only seconds.
  if ('obstacle' in plan) throw new SwarmError('SWM_UNAVAILABLE', plan.obstacle);
  const names = plan.request.volumes.map(({ name }) => name);
  const isUnchanged = ({ name, stack }: RunVolume) =>
    names.includes(name) && stackOfCopy(tx, plan.nodeId, name) === stack;
  if (names.length === run.volumes.length && run.volumes.every(isUnchanged)) return plan;
  throw conflict(
    "the service's volumes or their owners changed after the backup was queued",
    'Start the backup again.',
  );
}
