import { type BackupRun, BackupRun_Type as Type } from '../../../../../proto/gen/swarm/backups.ts';
import { keysFor } from '../../../../controller/controller.ts';
import { byLastWrite } from '../../../../model/meta.ts';
import { isAheadOfPeers } from '../../../backups/batch.ts';
import { runsAffectedBy } from '../../../backups/queue.ts';
import { pendingRuns } from '../../../backups/records.ts';
import type { RunComponents } from '../../../backups/run-session.ts';
import { RUN_LEDGER, RunSession } from '../../../backups/run-session.ts';
import type { StoredOperations } from '../../controller.ts';
import { OperationController } from '../../controller.ts';
import { BackupSource, lostNodeError } from './source.ts';
import { restoreJob } from './steps.ts';

export class VolumeRestorer extends OperationController<BackupRun> {
  constructor(components: RunComponents) {
    super(components, storedRestores(components));
  }
}

function storedRestores(components: RunComponents): StoredOperations<BackupRun> {
  const { backupExecutor } = components;
  const keysOf = (runs: BackupRun[]) =>
    keysFor('backupRun', runs.filter(({ type }) => type === Type.RESTORE).sort(byLastWrite));
  return {
    ...RUN_LEDGER,
    name: 'volume-restores',
    initialKeys: (tx) => keysOf(pendingRuns(tx)),
    keysOf: (change, tx) => keysOf(runsAffectedBy(change, tx)),
    assess: (tx, run) =>
      lostNodeError(tx, run) ?? (run.isAtBarrier && isAheadOfPeers(tx, run) ? 'wait' : 'run'),
    open: (init) => new BackupSource(new RunSession(components, init)),
    leftovers: {
      nodeIds: ({ stagedOn }) => stagedOn,
      discards: (run, nodeId) =>
        backupExecutor && [
          (signal) => backupExecutor.abandon(restoreJob({ ...run, nodeId }), signal),
        ],
      forget: (tx, run, nodeId) =>
        tx.update('backupRun', { ...run, stagedOn: run.stagedOn.filter((id) => id !== nodeId) }),
    },
  };
}
