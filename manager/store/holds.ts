import { Budget, expandTemplate, type TaskFacts } from '../../common/docker/task-template.ts';
import { isSwarmError } from '../../common/errors.ts';
import type { Node, Task, VolumeHold, VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { claimId, includesOwner } from './claims.ts';
import { stableName, volumeMounts } from './local-volumes.ts';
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
  return volumeMounts(task.spec).flatMap((mount) => {
    const name = stableName(mount, task) ?? expandOn(tx.get('node', nodeId), task, mount.source);
    return name ? [name] : [];
  });
}

function expandOn(node: Node | undefined, task: Task, source: string): string | undefined {
  if (!node) return undefined;
  const { name = '', labels = {} } = task.serviceAnnotations ?? {};
  const { hostname = '', platform } = node.description ?? {};
  const data: TaskFacts = {
    Service: { ID: task.serviceId, Name: name, Labels: labels },
    Node: {
      ID: node.id,
      Hostname: hostname,
      Platform: { Architecture: platform?.architecture ?? '', OS: platform?.os ?? '' },
    },
    Task: { ID: task.id, Name: taskName(task), Slot: `${task.slot || node.id}` },
  };
  try {
    return expandTemplate(source, { data, budget: new Budget() });
  } catch (error) {
    // The node rejects such a task, with the reason.
    if (isSwarmError(error)) return undefined;
    throw error;
  }
}
