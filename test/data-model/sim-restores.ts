import { isSwarmError } from '../../common/errors.ts';
import { namesOf } from '../../manager/data/backups/records.ts';
import { restoreJob } from '../../manager/data/operations/sources/restore/steps.ts';
import { volumeNames } from '../../manager/model/volumes/holds.ts';
import {
  isUnfinished,
  isUnfinishedRestore,
  restoreOf,
} from '../../manager/model/volumes/restores.ts';
import { homeCopies } from '../../manager/model/volumes/snapshot-group.ts';
import type { ControlApi } from '../../manager/server/operations.ts';
import type { ReadTx } from '../../manager/store/types.ts';
import {
  type BackupRun,
  BackupTargetSpec,
  BackupRun_Phase as Phase,
  StartRestoreRequest,
  BackupRun_Type as Type,
} from '../../proto/gen/swarm/backups.ts';
import type { SimCluster } from '../sim/cluster/sim-cluster.ts';
import { Violation } from '../sim/world/world.ts';

const TARGET = BackupTargetSpec.fromPartial({
  annotations: { name: 'nas' },
  address: '/mnt/nas',
  password: 'password',
});

/** Adds the target first, since a recovered store may be older than it. */
export async function requestRun(
  control: ControlApi,
  { kind, volume }: { kind: string; volume: string },
): Promise<unknown> {
  await control.createBackupTarget({ spec: TARGET }).catch((error) => {
    if (!isSwarmError(error, 'SWM_CONFLICT')) throw error;
  });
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

/** Whether a restore is running, or the disks have yet to learn its outcome. */
export function hasUnsettledRestore(tx: ReadTx): boolean {
  const isRestamping = (volume: string) =>
    tx.find('claim', { volume }).some(({ desiredStamp }) => desiredStamp);
  return [...tx.all('backupRun')].some(
    (run) => run.type === Type.RESTORE && (isUnfinished(run) || namesOf(run).some(isRestamping)),
  );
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
