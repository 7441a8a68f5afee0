import { isSwarmError } from '../../../common/base/errors.ts';
import { namesOf } from '../../../manager/data/backups/records.ts';
import { restoreJob } from '../../../manager/data/operations/sources/restore/steps.ts';
import { homeCopies } from '../../../manager/model/volumes/copies/snapshot-group.ts';
import { volumeNames } from '../../../manager/model/volumes/holds.ts';
import {
  isUnfinished,
  isUnfinishedRestore,
  restoreOf,
} from '../../../manager/model/volumes/restores.ts';
import type { ControlApi } from '../../../manager/server/operations.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import {
  type BackupRun,
  BackupTargetSpec,
  BackupRun_Phase as Phase,
  StartRestoreRequest,
} from '../../../proto/gen/swarm/backups.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { Violation } from '../world/world.ts';
import { type Operation, retentionOf } from './steps.ts';

export const TARGET = BackupTargetSpec.fromPartial({
  annotations: { name: 'nas' },
  address: '/mnt/nas',
  password: 'password',
});

/** Adds the target first, since a recovered store may be older than it. */
export async function requestOnTarget(
  control: ControlApi,
  operation: Extract<Operation, { kind: 'backup-policy' | 'back-up-volume' | 'restore-volume' }>,
): Promise<unknown> {
  await control.createBackupTarget({ spec: TARGET }).catch((error) => {
    if (!isSwarmError(error, 'SWM_CONFLICT')) throw error;
  });
  const { kind, volume } = operation;
  if (kind === 'backup-policy') {
    const labels = {
      'swarm.volume.backup': 'nas',
      'swarm.volume.backup.keep': retentionOf(operation.keep),
    };
    return control.updateVolumePolicies({ volume, labels, remove: [] });
  }
  if (kind === 'back-up-volume') return control.startBackup({ volume, target: '' });
  return control.startRestore(StartRestoreRequest.fromPartial({ volume }));
}

/** A restore installs all of its volumes or none, and no task is assigned to them in between. */
export function checkRestores({ storeOracle, restic }: SimCluster): void {
  storeOracle.onCommit((tx, changes) => {
    for (const change of changes) {
      if (change.type !== 'update') continue;
      if (change.kind === 'task' && !change.old.nodeId && change.object.nodeId) {
        const runs = volumeNames(tx, change.object).flatMap((name) => restoreOf(tx, name) ?? []);
        if (runs.some((run) => restic.installedBy(restoreJob(run)).length > 0))
          throw new Violation(
            `task ${change.object.id} was assigned during the install of its volume`,
          );
      }
      if (
        change.kind === 'backupRun' &&
        isUnfinishedRestore(change.old) &&
        !isUnfinished(change.object)
      )
        checkOutcome(tx, change.object, restic.installedBy(restoreJob(change.object)));
    }
  });
}

function checkOutcome(tx: ReadTx, run: BackupRun, installed: readonly string[]): void {
  const expected = run.phase === Phase.COMPLETED ? namesOf(run) : [];
  if (installed.length !== expected.length)
    throw new Violation(
      `restore ${run.id} is ${Phase[run.phase]}, and has installed [${installed}]`,
    );
  const unused = expected.find(
    (name) => !homeCopies(tx, name).some(({ nodeId }) => nodeId === run.nodeId),
  );
  if (unused)
    throw new Violation(`restore ${run.id} has completed, but ${unused} has another home`);
}
