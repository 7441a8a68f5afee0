// Finds the data that a task is to run with.

import { isBindName, isSameSlot, STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import type { Node, Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import { satisfies } from '../nodes/satisfies.ts';
import { replicasOf } from '../specs/modes.ts';
import { isRunnable } from '../tasks/tasks.ts';
import { includesOwner, type SlotUse, type TaskVolume, taskVolumes, usesOf } from './claims.ts';
import { unheardNodes } from './copies/lineage.ts';
import {
  copyState,
  currentCopyOf,
  isOnLostNode,
  narrow,
  pinnedUsers,
  rivalsOf,
  wasReleased,
} from './copy-state.ts';
import type { SlotTask } from './local-volumes.ts';
import { isLostData, lostDataObstacle } from './lost-data.ts';
import { manyWriterCopies } from './many-writers.ts';
import type { DataObstacle } from './obstacles.ts';
import { severalCopies, unheardNode, unreportedNode, unusableCopy } from './obstacles.ts';
import { claimName } from './resolve-claim.ts';

type Copies = readonly VolumeClaim[];

export type VolumeLocation =
  /** The task runs on the node of one of these copies, or waits. */
  | { readonly kind: 'at'; readonly copies: Copies }
  /** It runs there if it can. */
  | { readonly kind: 'near'; readonly copies: Copies }
  /** It gets an empty volume, although these separate copies exist. */
  | { readonly kind: 'new'; readonly copies: Copies }
  | { readonly kind: 'blocked'; readonly copies: Copies; readonly reason: DataObstacle };

export interface LocatedVolume {
  readonly volume: TaskVolume;
  readonly location: VolumeLocation;
}

export function locateVolumes(tx: ReadTx, task: SlotTask): LocatedVolume[] {
  return taskVolumes(tx, task).map((volume) => {
    const location = locate(tx, task, volume);
    // Elsewhere, a one-off job would get an empty copy and make it the slot's.
    const isBound = location.kind === 'near' && tx.get('service', task.serviceId)?.oneOff;
    return { volume, location: isBound ? { kind: 'at', copies: location.copies } : location };
  });
}

/** False only if the task's constraints exclude the copy's node. */
export function mayRunAt(tx: ReadTx, { spec }: SlotTask, { nodeId }: VolumeClaim): boolean {
  const node = tx.get('node', nodeId);
  return !node || satisfies(node, spec?.placement?.constraints ?? []);
}

export function hasWriter(tx: ReadTx, claim: VolumeClaim): boolean {
  return usesOf(tx, claim).some(({ volume }) => volume.isWritable);
}

/** Only slots that a scale-down removed own the copy. */
export function isScaledDown(tx: ReadTx, claim: VolumeClaim): boolean {
  const uses = usesOf(tx, claim);
  const isRemoved = ({ service, owner: { slot } }: SlotUse) =>
    slot > Math.max(1, replicasOf(service.spec) ?? Infinity) &&
    !tx.find('task', { slot: { serviceId: service.id, slot } }).some(isRunnable);
  return uses.length > 0 && uses.every(isRemoved);
}

/** The other services that keep writing to the copy that `service` is going to write to. */
export function otherWriters(
  tx: ReadTx,
  service: Service,
  { volume, location }: LocatedVolume,
): Service[] {
  const keepsRunning = ({ spec }: Service) => (spec?.autoscale?.max ?? replicasOf(spec) ?? 0) > 0;
  if (!volume.isWritable || location.kind !== 'at' || !keepsRunning(service)) return [];
  return location.copies
    .flatMap((claim) => usesOf(tx, claim))
    .filter((use) => use.volume.isWritable && use.volume.policy === 'pin')
    .map((use) => use.service)
    .filter((other) => other.id !== service.id && keepsRunning(other));
}

function locate(tx: ReadTx, task: SlotTask, volume: TaskVolume): VolumeLocation {
  const shared = volume.hasManyWriters ? manyWriterCopies(tx, volume.name) : [];
  if (shared.length > 1) return blocked(shared, severalCopies(tx, volume.name, shared));
  const claim = volume.claim ?? shared[0];
  return claim ? atCopy(tx, volume, claim) : search(tx, task, volume);
}

function atCopy(tx: ReadTx, { policy, name }: TaskVolume, claim: VolumeClaim): VolumeLocation {
  const copies = [claim];
  // Also under `prefer`, which relies on other replicas that have their data.
  if (isLostData(claim)) {
    // A restored store may have missed the end of the recovery.
    const [restored] = rivalsOf(tx, claim).filter((rival) => !isLostData(rival));
    return blocked(copies, lostDataObstacle(tx, claim, restored && claimName(tx, restored)));
  }
  const node = tx.get('node', claim.nodeId);
  const isLost = isOnLostNode(tx, claim);
  if (node && !isLost && isUnreported(tx, node))
    return blocked(copies, unreportedNode(tx, name, node));
  const state = copyState(claim);
  if (policy === 'prefer' && (isLost || state !== 'moving')) {
    // A new leader marks all nodes unknown until they register: no reason to abandon the data.
    return { kind: node?.status?.state === NodeState.UNKNOWN ? 'at' : 'near', copies };
  }
  const rivals = rivalsOf(tx, claim);
  if (state !== 'current') return blocked(copies, unusableCopy(tx, claim, rivals));
  const [unheard] = unheardNodes(tx, claim);
  if (unheard) return blocked(copies, unheardNode(tx, claim, unheard));
  if (rivals.length === 0) return { kind: 'at', copies };
  return blocked([claim, ...rivals], severalCopies(tx, name, [claim, ...rivals]));
}

/** For a slot that has no copy yet. */
function search(tx: ReadTx, task: SlotTask, volume: TaskVolume): VolumeLocation {
  const { name, owner, policy, isPerNode } = volume;
  const unreported = [...tx.all('node')].filter((node) => isUnreported(tx, node));
  const expected = unreported.find(({ status }) => status?.state !== NodeState.DOWN);
  if (expected && policy === 'pin') return blocked([], unreportedNode(tx, name, expected));

  const known = candidates(tx, volume);
  const remote = known.filter(({ stamp }) => stamp?.isRemote);
  const hasUsed = ({ stamp }: VolumeClaim) => includesOwner(stamp?.users ?? [], owner);
  if (remote.some(hasUsed) || (remote.length > 0 && remote.length === known.length)) {
    return { kind: policy === 'pin' ? 'at' : 'near', copies: remote };
  }
  const location =
    isPerNode && (policy === 'prefer' || owner.slot > 1)
      ? searchOwnCopy(tx, volume, known)
      : searchSharedCopy(tx, task, volume, known);
  const [down] = unreported;
  const mayExist = down && location.kind === 'new' && policy === 'pin';
  return mayExist ? blocked([], unreportedNode(tx, name, down)) : location;
}

/** The copies that may be the slot's data. A stale one stands for its data while no other does. */
function candidates(tx: ReadTx, { name, owner, isPerNode }: TaskVolume): Copies {
  return tx.find('claim', { volume: name }).filter((claim) => {
    const { owners, formerOwners, nodeId } = claim;
    if (wasReleased(tx, claim)) return false;
    if (includesOwner(formerOwners, owner) && !isChosen(claim)) return false;
    if (owners.length > 0) return !isPerNode || owners.some((one) => one.service !== owner.service);
    // Any node may have a directory of that path, so only its use makes it a slot's data.
    if (isBindName(name) || !tx.get('node', nodeId)) return false;
    return (currentCopyOf(tx, claim) ?? claim).id === claim.id;
  });
}

/** One of several replicas takes over from its counterpart in a removed service, or an unused copy. */
function searchOwnCopy(tx: ReadTx, volume: TaskVolume, known: Copies): VolumeLocation {
  const { owner } = volume;
  const inherited = known.find((claim) => isInherited(tx, volume, claim));
  if (inherited) return atCopy(tx, volume, inherited);
  const unused = known.filter(
    (claim) => claim.owners.length === 0 && copyState(claim) === 'current',
  );
  const hasUsed = ({ stamp }: VolumeClaim) =>
    (stamp?.users ?? []).some((one) => isSameSlot(one, owner));
  if (unused.length > 0) return { kind: 'near', copies: narrow(unused, isChosen, hasUsed) };
  return { kind: 'new', copies: known.filter((claim) => isPinnedData(tx, claim)) };
}

function searchSharedCopy(
  tx: ReadTx,
  task: SlotTask,
  volume: TaskVolume,
  known: Copies,
): VolumeLocation {
  const isEligible = (claim: VolumeClaim) => mayRunAt(tx, task, claim);
  const isSeparate = (claim: VolumeClaim) =>
    volume.isWritable &&
    !volume.hasManyWriters &&
    !isEligible(claim) &&
    (hasWriter(tx, claim) || isNodeCopy(tx, claim));
  const isOwned = ({ owners }: VolumeClaim) => owners.length > 0;
  const isAbandoned = (claim: VolumeClaim) =>
    !isOwned(claim) && !isChosen(claim) && claim.formerOwners.length > 0;
  const hasChoice = known.some((claim) => isChosen(claim) && isEligible(claim));
  const copies = narrow(
    known.filter((claim) => !isSeparate(claim)),
    (claim) => !isAbandoned(claim),
    isEligible,
    (claim) => isChosen(claim) || !hasChoice || !isScaledDown(tx, claim),
    ({ owners }) =>
      owners.some(({ service }) => service === volume.owner.service) && !volume.isPerNode,
    isOwned,
    isChosen,
    (claim) => isPinnedData(tx, claim),
    (claim) => (volume.isWritable ? isInherited(tx, volume, claim) : hasWriter(tx, claim)),
  );
  const [first, second] = copies;
  if (!first) return { kind: 'new', copies: known };
  if (!second) return atCopy(tx, volume, first);
  if (volume.policy === 'prefer') return { kind: 'near', copies };
  if (copies.every((claim) => isNodeCopy(tx, claim))) return { kind: 'at', copies };
  return blocked(copies, severalCopies(tx, volume.name, copies));
}

/** The slot of the same number used it in a service that is gone, as after a rename. */
function isInherited(tx: ReadTx, { owner }: TaskVolume, { owners }: VolumeClaim): boolean {
  return owners.some(({ service, slot }) => slot === owner.slot && !exists(tx, service));
}

export function isPinnedData(tx: ReadTx, claim: VolumeClaim): boolean {
  return (
    pinnedUsers(claim).length > 0 || usesOf(tx, claim).some(({ volume }) => volume.policy === 'pin')
  );
}

/** A service runs with whichever copy its node has, so none of them is the real one. */
function isNodeCopy(tx: ReadTx, claim: VolumeClaim): boolean {
  if (copyState(claim) !== 'current' || isPinnedData(tx, claim)) return false;
  return [...claim.owners, ...(claim.stamp?.users ?? [])].some(({ service }) =>
    exists(tx, service),
  );
}

function isChosen({ isRestored }: VolumeClaim): boolean {
  return isRestored;
}

function isUnreported(tx: ReadTx, { volumesUnreported }: Node): boolean {
  return volumesUnreported === true && supportsLevel(tx, STAMPS_FEATURE_LEVEL);
}

function exists(tx: ReadTx, name: string): boolean {
  return tx.find('service', { name }).length > 0;
}

function blocked(copies: Copies, reason: DataObstacle): VolumeLocation {
  return { kind: 'blocked', copies, reason };
}
