import type { Task, VolumeHold, VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { claimId, includesOwner } from './claims.ts';
import { expandSource, stableName, volumeMounts } from './local-volumes.ts';
import { taskName } from './task-name.ts';
import type { ReadTx } from './types.ts';

/** The hold that keeps a task off a node: one on that node, or one that keeps the task's slot stopped. */
export function holdAgainst(tx: ReadTx, task: Task, nodeId: string): VolumeHold | undefined {
  if (tx.count('hold') === 0) return undefined;
  return volumeNames(tx, task, nodeId)
    .flatMap((volume) => tx.find('hold', { volume }))
    .find((hold) => hold.nodeId === nodeId || includesOwner(hold.slots, slotOf(task)));
}

/** Whether a volume that the task mounts is held on the task's node. */
export function isHeld(tx: ReadTx, task: Task): boolean {
  return volumeNames(tx, task).some((volume) => tx.get('hold', claimId(task.nodeId, volume)));
}

export function slotOf({ serviceAnnotations, slot }: Task): VolumeOwner {
  return { service: serviceAnnotations?.name ?? '', slot };
}

/** The named volumes that a task mounts on a node, whatever their policy and the service's mode. */
export function volumeNames(tx: ReadTx, task: Task, nodeId = task.nodeId): string[] {
  const node = tx.get('node', nodeId);
  return volumeMounts(task.spec).flatMap((mount) => {
    const name =
      stableName(mount, task) ??
      (node && expandSource(mount.source, { ...task, name: taskName(task) }, node));
    return name ? [name] : [];
  });
}
