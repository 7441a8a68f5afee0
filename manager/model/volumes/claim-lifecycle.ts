import { isBindName, isSameSlot, STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import { type Task, VolumeClaim, type VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { WriteTx } from '../../store/types.ts';
import { raiseRequiredLevel, supportsLevel } from '../nodes/cluster-level.ts';
import { taskTime } from '../tasks/logical-time.ts';
import { isRunnable, isRunning, occupies, stateOf } from '../tasks/tasks.ts';
import { accessOf, putAccess } from './access.ts';
import {
  claimId,
  claimVolume,
  includesOwner,
  type TaskVolume,
  tasksUsing,
  taskVolumes,
  updateClaim,
  without,
} from './claims.ts';
import { fullBackupOf, isEmptiedSince, isLossAccepted } from './copies/lineage.ts';
import { endPolicies } from './copies/protection.ts';
import { releaseStandby, standbyOf } from './copies/standby.ts';
import { copyState, generationsOf, hasStamps } from './copy-state.ts';
import { dataMounts, dataName, isOnNodeDisk, labelledPolicy } from './local-volumes.ts';
import { manyWriterCopies } from './many-writers.ts';

export const CLAIMS_FEATURE_LEVEL = 2;

/** False while none of the owner's tasks is known to have started with this copy. */
export function isConfirmed({ tentative }: VolumeClaim, owner: VolumeOwner): boolean {
  return !tentative.some((entry) => entry.owner && isSameSlot(entry.owner, owner));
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
      isReleased: false,
      formerOwners: without(claim.formerOwners, owners),
      tentative: claim.tentative.filter(({ owner }) => owner && !includesOwner(owners, owner)),
    });
  }
  // A late report from a task that was replaced must not take the claim from its successor.
  if (!isRunnable(task)) return;
  for (const { name, owner, claim, policy } of claimableVolumes(tx, task)) {
    // A pinned slot changes its copy only when the data moves, or by a user's choice.
    if (claim && (claim.nodeId === task.nodeId || policy === 'pin')) continue;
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
    if (owners.length + claim.formerOwners.length === 0 && !claim.isRestored && !claim.stamp)
      tx.remove('claim', claim.id);
    else tx.update('claim', { ...rest, owners });
  }
}

/** Claims for a task that was assigned without a claim, as before an upgrade. */
export function adoptVolumes(tx: WriteTx, task: Task): void {
  if (!occupies(task)) return;
  for (const volume of claimableVolumes(tx, task)) {
    // The node reports a task's slot volumes, which one from before an upgrade may lack.
    if (volume.claim || volume.target) continue;
    if (!isRunning(task)) addTentativeOwner(tx, task, volume);
    else claimVolume(tx, { volume: volume.name, nodeId: task.nodeId }, [volume.owner]);
  }
}

/** Before a task is placed: claims the copies that its predecessor wrote under the policy `any`. */
export function adoptFromPredecessor(tx: WriteTx, task: Task): void {
  const unclaimed = taskVolumes(tx, task).filter(({ claim }) => !claim);
  if (unclaimed.length === 0 || !task.slot) return;
  const last = tx
    .find('task', { slot: { serviceId: task.serviceId, slot: task.slot } })
    .filter((other) => stateOf(other) >= TaskState.RUNNING)
    .filter(({ nodeId }) => nodeId)
    .sort((a, b) => taskTime(a) - taskTime(b))
    .at(-1);
  if (!last || last.status?.state === TaskState.REJECTED || !tx.get('node', last.nodeId)) return;
  const written = dataMounts(last.spec)
    .filter(isOnNodeDisk)
    .map((mount) => dataName(mount, last));
  for (const { name: volume, owner, claim, hasManyWriters } of claimableVolumes(tx, {
    ...task,
    nodeId: last.nodeId,
  })) {
    if (claim || !written.includes(volume)) continue;
    if (hasManyWriters && manyWriterCopies(tx, volume).length > 0) continue;
    const copy = tx.get('claim', claimId(last.nodeId, volume));
    const isUsable = copy
      ? !copy.isReleased && !includesOwner(copy.formerOwners, owner)
      : !hasStamps(tx, last.nodeId) && isUnderAny(last, volume);
    if (isUsable) claimVolume(tx, { volume, nodeId: last.nodeId }, [owner]);
  }
}

/** Otherwise the task had a claim, which a removal of the volume has ended. */
function isUnderAny(task: Task, volume: string): boolean {
  return dataMounts(task.spec).some(
    (mount) => labelledPolicy(mount) === 'any' && dataName(mount, task) === volume,
  );
}

/** Once a user has given data up, its stale copies no longer make slots wait for it. */
export function releaseOldCopies(tx: WriteTx, claim: VolumeClaim): void {
  for (const other of generationsOf(tx, claim)) {
    if (copyState(other) === 'stale') updateClaim(tx, other.id, { isReleased: true });
  }
}

/** A node has removed the volume. A task assigned there in the meantime creates and claims a new one. */
export function forgetVolume(tx: WriteTx, copy: Pick<VolumeClaim, 'volume' | 'nodeId'>): void {
  const id = claimId(copy.nodeId, copy.volume);
  const claim = tx.get('claim', id);
  if (!claim) return;
  if (copyState(claim) === 'current') releaseOldCopies(tx, claim);
  if (tx.get('protection', copy.volume)) recordOwner(tx, copy.volume);
  tx.remove('claim', id);
  // A restore replaces the volume under a hold.
  const isLast = tx
    .find('claim', { volume: copy.volume })
    .every((other) => other.isReleased || copyState(other) === 'stale');
  // A restored store may take an old copy for the current one.
  const isCurrent =
    copyState(claim) === 'current' && !tx.get('node', copy.nodeId)?.volumesUnreported;
  // Removing a home that was emptied by accident is a step towards getting the data back.
  const isAccepted = isLossAccepted(tx, claim);
  const isFuller = isEmptiedSince(tx, claim, standbyOf(tx, copy.volume)?.copy);
  if (isCurrent && (isAccepted || !isFuller) && !tx.get('hold', id)) {
    releaseStandby(tx, claim, isFuller);
    if (isLast && (isAccepted || !fullBackupOf(tx, claim))) endPolicies(tx, copy.volume);
  }
  for (const task of tasksUsing(tx, copy)) adoptVolumes(tx, task);
}

/** Only its copies say which stack owns a slot's volume, and its standby copy may outlast them. */
function recordOwner(tx: WriteTx, volume: string): void {
  if (tx.get('volumeAccess', volume) || tx.find('claim', { volume }).length > 1) return;
  const access = accessOf(tx, volume);
  if (access?.stack) putAccess(tx, access);
}

/** Empty while a manager of an older release would drop claims. */
function claimableVolumes(tx: WriteTx, task: Task): TaskVolume[] {
  const volumes = taskVolumes(tx, task);
  if (volumes.length === 0 || !supportsLevel(tx, CLAIMS_FEATURE_LEVEL)) return [];
  return volumes.filter(({ name, target }) => {
    const needsStamp = target !== undefined || isBindName(name);
    if (needsStamp && !hasStamps(tx, task.nodeId)) return false;
    const copy = tx.get('claim', claimId(task.nodeId, name));
    if (copy && copyState(copy) === 'stale') return false;
    // A remote bind is claimed, which is how its service learns that it is remote.
    if (copy?.stamp?.isRemote && !isBindName(name)) return false;
    raiseRequiredLevel(tx, needsStamp ? STAMPS_FEATURE_LEVEL : CLAIMS_FEATURE_LEVEL);
    return true;
  });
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

/** By the task alone, since its service may be gone. */
function tentativeClaims(tx: WriteTx, task: Task): VolumeClaim[] {
  const names = new Set([
    ...dataMounts(task.spec).flatMap((mount) => dataName(mount, task) ?? []),
    ...(task.volumePlacement?.volumes ?? []).map(({ name }) => name),
  ]);
  return [...names]
    .flatMap((name) => tx.get('claim', claimId(task.nodeId, name)) ?? [])
    .filter(({ tentative }) => tentative.some(({ taskId }) => taskId === task.id));
}

function tentativeOwners({ tentative }: VolumeClaim, task: Task): VolumeOwner[] {
  return tentative.flatMap(({ owner, taskId }) => (owner && taskId === task.id ? [owner] : []));
}
