import type { StatePlan } from '../../../common/api/data/recovery.ts';
import { chooseBackups } from '../../../manager/data/recovery/choose-backups.ts';
import { forkState } from '../../../manager/data/recovery/fork-state.ts';
import { planRecovery } from '../../../manager/data/recovery/plan.ts';
import { nameOf } from '../../../manager/model/specs/specs.ts';
import { CommittedView } from '../../../manager/store/views.ts';
import { BackupTarget, type BackupTargetSpec } from '../../../proto/gen/swarm/backups.ts';
import { restoreState, type SimBackup } from './sim-backup.ts';
import type { SimCluster } from './sim-cluster.ts';

/** `backup recover`: forks the state of `backup` into a new cluster, whose only node is the backup's manager. */
export async function recoverCluster(
  cluster: SimCluster,
  backup: SimBackup,
  spec: BackupTargetSpec,
): Promise<StatePlan> {
  let plan: StatePlan | undefined;
  const clusterId = `cluster-${Math.round(cluster.world.time)}`;
  await restoreState(cluster, { ...backup, clusterId }, (tables, { clock, random }) => {
    const tx = new CommittedView(tables);
    const [lost] = tx.all('cluster');
    const name = nameOf(spec);
    // A state that is stored on a target has that target.
    if (tx.count('backupTarget') === 0) {
      const fields = {
        id: name,
        meta: lost!.meta,
        spec,
        repositoryId: cluster.restic.repositoryId,
      };
      tables.backupTarget.set(BackupTarget.fromPartial(fields));
    }
    const listings = [{ target: name, backups: cluster.restic.backups.toReversed() }];
    const fork = {
      random,
      now: new Date(clock.now()),
      cluster: lost!,
      clusterId,
      node: tables.node.get(backup.manager.name)!,
      target: { ...spec, name },
      listings,
      volumes: chooseBackups(tx, listings, backup.takenAtMs),
      minNodes: 1,
      isRehearsal: false,
      acceptsLoss: false,
    };
    plan = planRecovery(tx, fork, []);
    Array.from(forkState(tables, fork));
  });
  return plan!;
}
