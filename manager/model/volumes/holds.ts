import type { Task, VolumeHold, VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { taskName } from '../tasks/task-name.ts';
import { claimId, includesOwner, pinningClaims } from './claims.ts';
import { copyState, isRewound } from './copy-state.ts';
import {
  dataMounts,
  expandSource,
  slotVolumesOf,
  stableName,
  volumeMounts,
} from './local-volumes.ts';

/** The hold that keeps a task off a node: one on that node, or one that keeps the task's slot stopped. */
export function holdAgainst(tx: ReadTx, task: Task, nodeId: string): VolumeHold | undefined {
  if (tx.count('hold') === 0) return undefined;
  return volumeNames(tx, task, nodeId)
    .flatMap((volume) => tx.find('hold', { volume }))
    .find((hold) => hold.nodeId === nodeId || includesOwner(hold.slots, slotOf(task)));
}

/** Whether the task must stop: a volume is held or stale on its node, or its slot's data is elsewhere or rewound. */
export function isHeld(tx: ReadTx, task: Task): boolean {
  if (!mountsData(tx, task)) return false;
  const isUnusable = (volume: string) => {
    const id = claimId(task.nodeId, volume);
    const claim = tx.get('claim', id);
    return tx.get('hold', id) || (claim && copyState(claim) === 'stale');
  };
  return (
    volumeNames(tx, task).some(isUnusable) ||
    pinningClaims(tx, task).some(
      (claim) => (claim.stamp && claim.nodeId !== task.nodeId) || isRewound(claim),
    )
  );
}

export function slotOf({ serviceAnnotations, slot }: Task): VolumeOwner {
  return { service: serviceAnnotations?.name ?? '', slot };
}

/** The named volumes that a task mounts on a node, whatever their policy and the service's mode. */
export function volumeNames(tx: ReadTx, task: Task, nodeId = task.nodeId): string[] {
  const node = tx.get('node', nodeId);
  const service = tx.get('service', task.serviceId);
  const kept = service ? slotVolumesOf(service, task).map(({ name }) => name) : [];
  const named = volumeMounts(task.spec).flatMap((mount) => {
    const name =
      stableName(mount, task) ??
      (node && expandSource(mount.source, { ...task, name: taskName(task) }, node));
    return name ? [name] : [];
  });
  return [...named, ...kept];
}

/** Whether volume records or holds can concern the task. */
export function mountsData(tx: ReadTx, task: Task): boolean {
  if (dataMounts(task.spec).length > 0) return true;
  const service = tx.get('service', task.serviceId);
  return service !== undefined && slotVolumesOf(service, task).length > 0;
}
