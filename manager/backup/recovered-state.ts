import { TaskState } from '../../proto/gen/swarm/types.ts';
import { stateOf } from '../model/tasks.ts';
import type { Tables } from '../store/table.ts';

/** Volumes may have been created or moved since the backup, so only the nodes know where data is. */
export function markVolumesUnreported({ node: nodes, task: tasks }: Tables): void {
  for (const node of [...nodes.values()]) nodes.set({ ...node, volumesUnreported: true });
  for (const task of [...tasks.values()]) {
    const placement = task.volumePlacement;
    if (!placement || stateOf(task) >= TaskState.RUNNING) continue;
    // The task may have run since, so it must not create a volume again. If rejected, it is placed anew.
    const pinned = placement.volumes.filter(({ isPinned }) => isPinned).map(({ name }) => name);
    const required = [...new Set([...placement.required, ...pinned])];
    tasks.set({ ...task, volumePlacement: { ...placement, required } });
  }
}
