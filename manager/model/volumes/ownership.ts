// Volume ownership as admins see and change it.

import { SwarmError } from '../../../common/base/errors.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import { belongsTo, includesStack } from '../../../common/data/volume-origin.ts';
import { isBindName, STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import { isVolumeName } from '../../../common/docker/containers/volume-name.ts';
import { VolumeAccess } from '../../../proto/gen/swarm/volume_access.ts';
import type { VolumeStamp } from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { raiseRequiredLevel, supportsLevel } from '../nodes/cluster-level.ts';
import { owningStack } from '../owners.ts';
import {
  accessOf,
  indexMounts,
  isGrant,
  type MountIndex,
  NO_ORIGIN,
  originsOf,
  ownerOfData,
  putAccess,
  sharedWith,
} from './access.ts';
import { claimId } from './claims.ts';
import { mayOverlap, namedMounts } from './named-mounts.ts';

export const HANDOVER_FEATURE_LEVEL = 5;

export interface VolumeOwnership {
  /** A volume's name, or a template of names. */
  readonly name: string;
  /** Undefined for the admins. */
  readonly stack: string | undefined;
  /** Stacks, or `*`. */
  readonly sharedWith: readonly string[];
  /** The other stacks into which an admin has mounted it. */
  readonly grantedTo: readonly string[];
  /** Why an admin should confirm the owner. */
  readonly undecided: string | undefined;
}

export function volumeOwnership(
  tx: ReadTx,
  name: string,
  index?: MountIndex,
): VolumeOwnership | undefined {
  const access = isBindName(name) ? undefined : accessOf(tx, name, index);
  if (!access) return undefined;
  const origins = originsOf(tx, name);
  const shared = sharedWith(access, origins);
  const other =
    access.coversAllCopies || includesStack(shared, access.stack)
      ? undefined
      : origins.find(({ stack }) => stack !== access.stack);
  const stack = ownerOfData(access, origins);
  const granted = access.mounts.filter(isGrant).map((mount) => mount.stack);
  const conflict =
    other && `the name ${belongsTo(access.stack)}, but a copy ${belongsTo(other.stack)}`;
  return {
    name,
    stack: stack || undefined,
    sharedWith: shared,
    grantedTo: [...new Set(granted)].filter((one) => one !== stack),
    undecided: access.undecided || conflict,
  };
}

export function* volumeOwnerships(tx: ReadTx): Iterable<VolumeOwnership> {
  const index = indexMounts(tx);
  for (const name of knownVolumes(tx, index)) {
    const ownership = volumeOwnership(tx, name, index);
    if (ownership) yield ownership;
  }
}

/** Of the copy on one node, which may have been created for another owner than the name's. */
export function copyOwnership(
  tx: ReadTx,
  nodeId: string,
  name: string,
): Pick<VolumeOwnership, 'stack' | 'sharedWith'> | undefined {
  const access = isBindName(name) ? undefined : accessOf(tx, name, new Map());
  if (!access) return undefined;
  const stamp = tx.get('claim', claimId(nodeId, name))?.stamp;
  const stack = ownerOfData(access, stamp ? [stamp.origin ?? NO_ORIGIN] : []);
  return { stack: stack || undefined, sharedWith: sharedWith(access, originsOf(tx, name)) };
}

/** Names and templates. */
export function knownVolumes(tx: ReadTx, index: MountIndex): Set<string> {
  const names = new Set(index.keys());
  for (const { id } of tx.all('volumeAccess')) names.add(id);
  for (const { volume } of tx.all('claim')) if (!isBindName(volume)) names.add(volume);
  return names;
}

/** Hands over every copy. Like sharing, it requires feature level 3 on all managers. */
export function setVolumeOwner(tx: WriteTx, name: string, stack: string | undefined): void {
  const access = requireAccess(tx, name);
  const { mounts } = access.stack === stack ? access : withoutGrants(access, [access.stack]);
  const keptBy = currentUsers(tx, access, access.stack === stack ? [] : [access.stack]);
  putAccess(tx, {
    ...access,
    stack: stack ?? '',
    mounts,
    keptBy,
    coversAllCopies: true,
    undecided: '',
    isHandedOver: undefined,
  });
}

/** Records whether `stack down --volumes` may delete data that the stack's tasks did not create. */
export function setHandedOver(tx: WriteTx, name: string, isHandedOver: boolean): void {
  if (!supportsLevel(tx, HANDOVER_FEATURE_LEVEL)) return;
  raiseRequiredLevel(tx, HANDOVER_FEATURE_LEVEL);
  putAccess(tx, { ...requireAccess(tx, name), isHandedOver });
}

/** Gives a new kept copy to its volume's current owner, since its origin misses a handover. */
export function inheritOwner(tx: WriteTx, id: string, { kept, origin }: VolumeStamp): void {
  const original = kept && tx.get('volumeAccess', kept.volume);
  if (!original?.coversAllCopies || original.stack === (origin?.stack ?? '')) return;
  if (tx.get('volumeAccess', id) || !supportsLevel(tx, HANDOVER_FEATURE_LEVEL)) return;
  // A node that rejoins may bring a copy of an earlier volume with that name.
  const dataIds = [
    ...tx.find('claim', { volume: original.id }).map(({ stamp }) => stamp?.id),
    ...(tx.get('protection', original.id)?.standby?.placements ?? []).map(({ dataId }) => dataId),
  ];
  if (!kept?.version || !dataIds.includes(kept.version.dataId)) return;
  const { stack, isHandedOver } = original;
  raiseRequiredLevel(tx, HANDOVER_FEATURE_LEVEL);
  putAccess(tx, VolumeAccess.fromPartial({ id, stack, isHandedOver, coversAllCopies: true }));
}

/** Whether `stack` has the volume only by a label of its backup or archive, as 0.4.0 left those under a new name. */
export function isStrayCopy(tx: ReadTx, access: VolumeAccess, stack: string): boolean {
  const { id, mounts, coversAllCopies } = access;
  if (coversAllCopies || mounts.some((one) => one.stack === stack)) return false;
  const copies = tx.find('claim', { volume: id });
  // Of the stacks `a` and `a_b`, the latter has `a_b_c`.
  const isOwnName = (name: string): boolean =>
    name.startsWith(`${stack}_`) &&
    !mounts.some((one) => one.stack.length > stack.length && name.startsWith(`${one.stack}_`));
  const users = copies.flatMap(({ stamp }) => stamp?.users ?? []).map(({ service }) => service);
  return copies.some(({ isRestored }) => isRestored) && ![id, ...users].some(isOwnName);
}

export function shareVolume(tx: WriteTx, name: string, stacks: readonly string[]): void {
  const access = requireAccess(tx, name);
  const all = new Set([...sharedWith(access, originsOf(tx, name)), ...stacks]);
  putAccess(tx, { ...access, sharedWith: [...all], overridesLabels: true });
}

/** Also revokes the grants of these stacks. */
export function unshareVolume(tx: WriteTx, name: string, stacks: readonly string[]): void {
  const access = withoutGrants(requireAccess(tx, name), stacks);
  const left = sharedWith(access, originsOf(tx, name)).filter((one) => !stacks.includes(one));
  const keptBy = currentUsers(tx, access, stacks);
  putAccess(tx, { ...access, sharedWith: left, keptBy, overridesLabels: true });
}

/** False while a node may have volumes that the store does not know. */
export function knowsAllVolumes(tx: ReadTx): boolean {
  return !hasOlderNodes(tx) && ![...tx.all('node')].some((node) => node.volumesUnreported);
}

export function hasOlderNodes(tx: ReadTx): boolean {
  return [...tx.all('node')].some(
    ({ description }) => (levelOf(description) ?? Infinity) < STAMPS_FEATURE_LEVEL,
  );
}

/** The services of `stacks` that mount the volume by right, and those that kept it earlier. */
function currentUsers(tx: ReadTx, access: VolumeAccess, stacks: readonly string[]): string[] {
  const origins = originsOf(tx, access.id);
  const allowed = [ownerOfData(access, origins), ...sharedWith(access, origins)];
  return [...tx.all('service')]
    .filter((service) => {
      const stack = owningStack('service', service) ?? '';
      const loses = includesStack(stacks, stack) && includesStack(allowed, stack);
      return loses || access.keptBy.includes(service.id);
    })
    .filter(({ spec }) => namedMounts(spec).some(({ key }) => mayOverlap(key, access.id)))
    .map(({ id }) => id);
}

function withoutGrants(access: VolumeAccess, stacks: readonly string[]): VolumeAccess {
  return {
    ...access,
    mounts: access.mounts.filter((one) => !isGrant(one) || !stacks.includes(one.stack)),
  };
}

function requireAccess(tx: ReadTx, name: string): VolumeAccess {
  const access = isBindName(name) ? undefined : accessOf(tx, name);
  if (access) return access;
  if (isVolumeName(name) && !knowsAllVolumes(tx)) return VolumeAccess.fromPartial({ id: name });
  throw new SwarmError('SWM_NOT_FOUND', `volume ${name} not found`, {
    hint: 'Give its name without a node. "swarmctl volume ls --cluster" lists the volumes.',
  });
}
