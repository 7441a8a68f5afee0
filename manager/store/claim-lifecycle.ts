import { type Task, VolumeClaim, type VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import {
  claimId,
  claimVolume,
  includesOwner,
  isSameOwner,
  type TaskVolume,
  tasksUsing,
  taskVolumes,
  without,
} from './claims.ts';
import { raiseRequiredLevel, supportsLevel } from './cluster-level.ts';
import { hasNamedVolumes, volumesUnderAny } from './local-volumes.ts';
import { taskTime } from './logical-time.ts';
import type { WriteTx } from './types.ts';

export const CLAIMS_FEATURE_LEVEL = 2;

/** The task is on its node, and runs there or is still to run. */
export function isLive({ desiredState, status }: Task): boolean {
  const state = status?.state ?? TaskState.NEW;
  const isActive = state >= TaskState.ASSIGNED && state <= TaskState.RUNNING;
  return isActive && desiredState <= TaskState.COMPLETE;
}

/** False while none of the owner's tasks is known to have started with this copy. */
export function isConfirmed({ tentative }: VolumeClaim, owner: VolumeOwner): boolean {
  return !tentative.some((entry) => entry.owner && isSameOwner(entry.owner, owner));
}

/**
 * Belongs in the transaction that assigns the task, so that the claim exists before the node can
 * write. A `prefer` slot's claim on another node stays there until the task has started.
 */
export function claimTentatively(tx: WriteTx, task: Task): void {
  for (const volume of claimableVolumes(tx, task)) {
    const { claim, owner } = volume;
    if (!claim || (claim.nodeId === task.nodeId && !isConfirmed(claim, owner))) {
      addTentativeOwner(tx, task, volume);
    }
  }
}

/** The task has started: its copies now hold the slot's data. */
export function confirmClaims(tx: WriteTx, task: Task): void {
  for (const claim of tentativeClaims(tx, task)) {
    const owners = tentativeOwners(claim, task);
    tx.update('claim', {
      ...claim,
      formerOwners: without(claim.formerOwners, owners),
      tentative: claim.tentative.filter(({ owner }) => owner && !includesOwner(owners, owner)),
    });
  }
  // A late report from a task that was replaced must not take the claim from its successor.
  if (task.desiredState > TaskState.COMPLETE) return;
  for (const { name, owner, claim } of claimableVolumes(tx, task)) {
    if (claim?.nodeId === task.nodeId) continue;
    claimVolume(tx, { volume: name, nodeId: task.nodeId }, [owner]);
  }
}

/** The task ended without starting, so it gives its slot no reason to stay on the node. */
export function withdrawClaims(tx: WriteTx, task: Task): void {
  for (const claim of tentativeClaims(tx, task)) {
    const rest = {
      ...claim,
      tentative: claim.tentative.filter(({ taskId }) => taskId !== task.id),
    };
    const leaving = tentativeOwners(claim, task).filter((owner) => isConfirmed(rest, owner));
    const owners = without(claim.owners, leaving);
    if (owners.length + claim.formerOwners.length === 0 && !claim.isRestored)
      tx.remove('claim', claim.id);
    else tx.update('claim', { ...rest, owners });
  }
}

/** Claims for a task that was assigned without a claim, as before an upgrade. */
export function adoptVolumes(tx: WriteTx, task: Task): void {
  if (!isLive(task)) return;
  for (const volume of claimableVolumes(tx, task)) {
    if (volume.claim) continue;
    if (task.status?.state !== TaskState.RUNNING) addTentativeOwner(tx, task, volume);
    else claimVolume(tx, { volume: volume.name, nodeId: task.nodeId }, [volume.owner]);
  }
}

/** Before a task is placed: claims the copies that its predecessor wrote under the policy `any`. */
export function adoptFromPredecessor(tx: WriteTx, task: Task): void {
  const unclaimed = taskVolumes(tx, task).filter(({ claim }) => !claim);
  if (unclaimed.length === 0 || !task.slot) return;
  const last = tx
    .find('task', { slot: { serviceId: task.serviceId, slot: task.slot } })
    .filter(({ status }) => (status?.state ?? TaskState.NEW) >= TaskState.RUNNING)
    .filter(({ nodeId }) => nodeId)
    .sort((a, b) => taskTime(a) - taskTime(b))
    .at(-1);
  if (!last || last.status?.state === TaskState.REJECTED || !tx.get('node', last.nodeId)) return;
  const written = volumesUnderAny(last);
  for (const { name: volume, owner } of unclaimed) {
    const released = tx.get('claim', claimId(last.nodeId, volume))?.formerOwners ?? [];
    if (!written.includes(volume) || includesOwner(released, owner)) continue;
    if (!supportsLevel(tx, CLAIMS_FEATURE_LEVEL)) return;
    raiseRequiredLevel(tx, CLAIMS_FEATURE_LEVEL);
    claimVolume(tx, { volume, nodeId: last.nodeId }, [owner]);
  }
}

/** A node has removed the volume. A task assigned there in the meantime creates and claims a new one. */
export function forgetVolume(tx: WriteTx, copy: Pick<VolumeClaim, 'volume' | 'nodeId'>): void {
  const id = claimId(copy.nodeId, copy.volume);
  if (!tx.get('claim', id)) return;
  tx.remove('claim', id);
  for (const task of tasksUsing(tx, copy)) adoptVolumes(tx, task);
}

/** Empty while a manager of an older release would drop claims. */
function claimableVolumes(tx: WriteTx, task: Task): TaskVolume[] {
  const volumes = taskVolumes(tx, task);
  if (volumes.length === 0 || !supportsLevel(tx, CLAIMS_FEATURE_LEVEL)) return [];
  raiseRequiredLevel(tx, CLAIMS_FEATURE_LEVEL);
  return volumes;
}

function addTentativeOwner(tx: WriteTx, task: Task, { name, owner }: TaskVolume): void {
  const id = claimId(task.nodeId, name);
  const stored = tx.get('claim', id);
  const claim = stored ?? VolumeClaim.fromPartial({ id, volume: name, nodeId: task.nodeId });
  const owners = [...without(claim.owners, [owner]), owner];
  const changed = { ...claim, owners, tentative: [...claim.tentative, { owner, taskId: task.id }] };
  if (stored) tx.update('claim', changed);
  else tx.create('claim', changed);
}

/** By node rather than by volume name, which is unknown once the service is removed. */
function tentativeClaims(tx: WriteTx, task: Task): VolumeClaim[] {
  if (!hasNamedVolumes(task.spec)) return [];
  return tx
    .find('claim', { nodeId: task.nodeId })
    .filter(({ tentative }) => tentative.some(({ taskId }) => taskId === task.id));
}

function tentativeOwners({ tentative }: VolumeClaim, task: Task): VolumeOwner[] {
  return tentative.flatMap(({ owner, taskId }) => (owner && taskId === task.id ? [owner] : []));
}
