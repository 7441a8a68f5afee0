import { BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { stateOf } from '../../model/tasks/tasks.ts';
import { isUnfinished, isUnfinishedRestore } from '../../model/volumes/restores.ts';
import type { Tables } from '../../store/table.ts';

/** Volumes may have been created or moved since the backup, so only the nodes know where data is. */
export function markVolumesUnreported(tables: Tables): void {
  const { node: nodes, task: tasks, claim: claims } = tables;
  endBackupRuns(tables);
  for (const node of [...nodes.values()])
    nodes.set({ ...node, volumesUnreported: true, predatesRestore: true });
  for (const claim of [...claims.values()])
    if (claim.isVerified) claims.set({ ...claim, isVerified: undefined });
  for (const task of [...tasks.values()]) {
    const placement = task.volumePlacement;
    if (!placement || stateOf(task) >= TaskState.RUNNING) continue;
    // The task may be running by now. Otherwise its node rejects it, since its data may be elsewhere.
    const pinned = placement.volumes.filter(({ isPinned }) => isPinned).map(({ name }) => name);
    const required = [...new Set([...placement.required, ...pinned])];
    if (required.length > 0)
      tasks.set({ ...task, volumePlacement: { ...placement, required, predatesRestore: true } });
  }
}

/** A restore may have completed since the backup, and repeating it would replace newer data. */
function endBackupRuns({ backupRun: runs, hold: holds }: Tables): void {
  for (const run of [...runs.values()].filter(isUnfinished)) {
    const outcome = isUnfinishedRestore(run)
      ? {
          phase: Phase.FAILED,
          error: "its outcome is unknown, because the cluster's state was restored",
        }
      : { phase: Phase.CANCELLED };
    runs.set({ ...run, ...outcome, finishedAt: run.meta?.updatedAt });
  }
  for (const { id, holder } of [...holds.values()]) if (runs.get(holder)) holds.delete(id);
}
