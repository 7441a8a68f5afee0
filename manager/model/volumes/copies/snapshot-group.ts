// Which volumes share a snapshot, and what their node is asked to do.

import { hasHooks } from '../../../../common/data/backups/policy.ts';
import {
  DEFAULT_HOOK_TIMEOUT_MS,
  DEFAULT_MAX_PAUSE_MS,
} from '../../../../common/data/backups/policy-labels.ts';
import type {
  SnapshotHook,
  SnapshotRequest,
  SnapshotSource,
} from '../../../../common/data/backups/snapshot.ts';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import { BACKUP_LIMITS } from '../../../../common/limits/backups.ts';
import type { VolumeClaim, VolumeOwner } from '../../../../proto/gen/swarm/objects.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { nodeName } from '../../nodes/node-name.ts';
import { nameOf } from '../../specs/specs.ts';
import { claimId, includesOwner, useOf, usesOf } from '../claims.ts';
import {
  copyState,
  hasStamps,
  isOnLostNode,
  narrow,
  pinnedUsers,
  rivalsOf,
} from '../copy-state.ts';
import { isActive } from '../moves.ts';
import { severalCopies, unusableCopy } from '../obstacles.ts';
import { type SlotGroup, slotGroup, volumesOfSlot } from '../slot-group.ts';
import { mayShrink } from './lineage.ts';
import { globalUsers, isPerNodeVolume, perNodeGroup, perNodeVolumes } from './per-node.ts';
import { policiesOf } from './protection.ts';

export interface SnapshotGroup extends SlotGroup {
  readonly nodeId: string;
}

export interface SnapshotObstacle {
  readonly obstacle: string;
  /** False while the volume has yet to be created, which is no failure. */
  readonly hasData: boolean;
}

export type SnapshotPlan =
  | { readonly nodeId: string; readonly request: Omit<SnapshotRequest, 'id'> }
  | SnapshotObstacle;

/** The copies that may be the volume's data. A snapshot requires exactly one. */
export function homeCopies(tx: ReadTx, volume: string): readonly VolumeClaim[] {
  return narrow(
    tx.find('claim', { volume }).filter(({ isReleased }) => !isReleased),
    // The stamp of a restored copy does not list the removed services that own it.
    (claim) =>
      claim.owners.some(
        (owner) => pins(tx, owner, claim) || (claim.isRestored && !useOf(tx, owner, volume)),
      ),
    ({ owners }) => owners.length > 0,
    (claim) => copyState(claim) !== 'stale',
    ({ isRestored }) => isRestored,
  );
}

/** Sorted, and the same for each member. Also answers while the node is down or the data is missing. */
export function snapshotGroup(tx: ReadTx, volume: string): SnapshotGroup | undefined {
  const [home, other] = homeCopies(tx, volume);
  if (!home || other) return undefined;
  const { nodeId } = home;
  const slotsOf = (name: string) => {
    const [claim, rival] = homeCopies(tx, name);
    return claim?.nodeId === nodeId && !rival && isPlain(claim) ? linkingOwners(tx, claim) : [];
  };
  const { volumes, slots } = slotGroup([volume], slotsOf, (slot) =>
    volumesOfSlot(tx, nodeId, slot).filter((name) => includesOwner(slotsOf(name), slot)),
  );
  return { nodeId, volumes: volumes.sort(), slots };
}

/** A volume without a single home is its own group. */
export function membersOf(tx: ReadTx, volume: string): string[] {
  if (isPerNodeVolume(tx, volume)) return perNodeGroup(tx, volume);
  return snapshotGroup(tx, volume)?.volumes ?? [volume];
}

export function snapshotPlan(
  tx: ReadTx,
  volume: string,
  purpose: 'standby' | 'backup',
): SnapshotPlan {
  if (isBindName(volume)) return blocked(`${volume} is a bind source, not a volume`);
  const group = snapshotGroup(tx, volume);
  if (!group) {
    const copies = homeCopies(tx, volume);
    if (copies.length > 0) return blocked(severalCopies(tx, volume, copies).text);
    const { standby, backups } = tx.get('protection', volume) ?? {};
    const hasData = Boolean(standby?.copy ?? backups?.lastSuccessAt);
    return { obstacle: `no node has volume ${volume}`, hasData };
  }
  return groupSnapshot(tx, volume, group, purpose);
}

/** The snapshot of the copies that one node has of `volume` and its group. */
export function groupSnapshot(
  tx: ReadTx,
  volume: string,
  group: Pick<SnapshotGroup, 'nodeId' | 'volumes'>,
  purpose: 'standby' | 'backup',
): SnapshotPlan {
  const { max } = BACKUP_LIMITS.groupVolumes;
  if (group.volumes.length > max)
    return blocked(
      `volume ${volume} is in a group of ${group.volumes.length} volumes, over the limit of ${max}`,
    );
  const claims = group.volumes.flatMap(
    (name) => tx.get('claim', claimId(group.nodeId, name)) ?? [],
  );
  const volumes: SnapshotSource[] = [];
  for (const claim of claims) {
    const obstacle = obstacleOf(tx, claim, purpose);
    if (obstacle) return blocked(obstacle);
    // A volume that its task has yet to create must not block the snapshots of the others.
    const { volume: name, stamp } = claim;
    if (stamp)
      volumes.push({
        name,
        dataId: stamp.id,
        generation: stamp.generation,
        ...(mayShrink(tx, name) && { mayShrink: true }),
      });
    else if (name === volume)
      return { obstacle: `volume ${name} has not been created yet`, hasData: false };
  }
  const options = snapshotOptions(tx, claims);
  return 'obstacle' in options
    ? options
    : { nodeId: group.nodeId, request: { volumes, ...options } };
}

/** The protected volumes whose `snapshotPlan` the change may alter. */
export function protectionsAffectedBy(change: StoreChange, tx: ReadTx): string[] {
  if (change.kind === 'protection') return [change.object.id];
  if (tx.count('protection') === 0) return [];
  const affected = new Set<string>();
  for (const name of volumesTouchedBy(change, tx)) {
    if (affected.has(name) || !tx.get('protection', name)) continue;
    for (const member of snapshotGroup(tx, name)?.volumes ?? [name]) affected.add(member);
  }
  return [...affected].filter((name) => tx.get('protection', name));
}

/** The services that mount the copy writable. A pre-start step counts as its service. */
export function writersOf(tx: ReadTx, claim: VolumeClaim): string[] {
  const writers = usesOf(tx, claim).filter(({ volume }) => volume.isWritable);
  const global = globalUsers(tx, claim.volume)
    .filter((service) => perNodeVolumes(service).includes(claim.volume))
    .map(({ spec }) => nameOf(spec));
  return [...new Set([...writers.map(({ owner }) => owner.service), ...global])].sort();
}

/** The services whose tasks can run the copy's hooks. */
export function usersOf(tx: ReadTx, claim: VolumeClaim): string[] {
  const global = globalUsers(tx, claim.volume).map(({ spec }) => nameOf(spec));
  return [...new Set([...usesOf(tx, claim).map(({ owner }) => owner.service), ...global])];
}

/** A directory that swarmd manages, as opposed to a device, a bind or a network file system. */
export function isPlain({ stamp }: VolumeClaim): boolean {
  return !stamp?.isRemote && !stamp?.origin?.hasOptions;
}

function volumesTouchedBy(change: StoreChange, tx: ReadTx): readonly string[] {
  switch (change.kind) {
    case 'claim':
    case 'hold':
      return [change.object.volume];
    case 'move':
      return change.object.volumes;
    case 'node':
      return tx.find('claim', { nodeId: change.object.id }).map(({ volume }) => volume);
    case 'service': {
      if (change.type === 'update' && change.old.spec === change.object.spec) return [];
      const name = change.object.spec?.annotations?.name;
      const isOwned = ({ owners }: VolumeClaim) => owners.some(({ service }) => service === name);
      const names = [...tx.all('protection')].map(({ id }) => id);
      return names.filter((volume) => tx.find('claim', { volume }).some(isOwned));
    }
    default:
      return [];
  }
}

/** A removed service links its volumes only until another service uses them, as after a rename. */
function linkingOwners(tx: ReadTx, claim: VolumeClaim): VolumeOwner[] {
  const uses = usesOf(tx, claim);
  const owners = uses.length > 0 ? uses.map(({ owner }) => owner) : claim.owners;
  return owners.filter((owner) => pins(tx, owner, claim));
}

function pins(tx: ReadTx, owner: VolumeOwner, claim: VolumeClaim): boolean {
  if (tx.find('service', { name: owner.service }).length === 0)
    return includesOwner(pinnedUsers(claim), owner);
  return useOf(tx, owner, claim.volume)?.volume.policy === 'pin';
}

function obstacleOf(
  tx: ReadTx,
  claim: VolumeClaim,
  purpose: 'standby' | 'backup',
): string | undefined {
  const { volume, nodeId } = claim;
  const where = `volume ${volume} is on ${nodeName(tx, nodeId)}`;
  if (isOnLostNode(tx, claim)) return `${where}, which is down`;
  if (!hasStamps(tx, nodeId))
    return `${where}, which cannot take snapshots: upgrade swarmd on that node`;
  if (!isPlain(claim))
    return `volume ${volume} has driver options, so it can have no ${purpose === 'backup' ? 'backup' : 'standby copy'}`;
  if (tx.find('move', { volume }).some(isActive)) return `volume ${volume} is being moved`;
  const hold = tx.get('hold', claim.id);
  if (hold) return `volume ${volume} is held for ${hold.reason}`;
  if (copyState(claim) !== 'current') return unusableCopy(tx, claim, rivalsOf(tx, claim)).text;
  const isBehind = claim.desiredStamp || tx.get('node', nodeId)?.volumesUnreported;
  return isBehind ? `${where}, which has not reported its state yet` : undefined;
}

function snapshotOptions(
  tx: ReadTx,
  claims: readonly VolumeClaim[],
): Pick<SnapshotRequest, 'maxPauseMs' | 'hooks'> | SnapshotObstacle {
  const pauses: number[] = [];
  const hooks = new Map<string, SnapshotHook>();
  for (const claim of claims) {
    const { snapshot } = policiesOf(tx.get('protection', claim.volume));
    if (snapshot?.maxPauseMs) pauses.push(snapshot.maxPauseMs);
    if (!snapshot || !hasHooks(snapshot)) continue;
    const users = usersOf(tx, claim);
    if (users.length === 0) continue;
    const [service, other] = snapshot.service ? [snapshot.service] : writersOf(tx, claim);
    if (!service || other || !users.includes(service)) {
      const remedy = `"swarmctl volume update --snapshot-service SERVICE ${claim.volume}"`;
      return blocked(
        `the snapshot hooks of volume ${claim.volume} need a service that mounts it: choose one with ${remedy}`,
      );
    }
    const { before, after, commandTimeoutMs } = snapshot;
    const hasSidecars = tx.find('service', { name: service })[0]?.spec?.task?.sidecars;
    const hook = {
      service,
      before,
      after,
      ...(hasSidecars && { volume: claim.volume }),
      timeoutMs: commandTimeoutMs || DEFAULT_HOOK_TIMEOUT_MS,
    };
    hooks.set(JSON.stringify(hook), hook);
  }
  const maxPauseMs = pauses.length > 0 ? Math.min(...pauses) : DEFAULT_MAX_PAUSE_MS;
  return { maxPauseMs, hooks: [...hooks.values()] };
}

function blocked(obstacle: string): SnapshotObstacle {
  return { obstacle, hasData: true };
}
