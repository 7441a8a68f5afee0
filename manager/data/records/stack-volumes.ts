// Which volumes `stack down --volumes` may destroy, and the end of their records.

import type { Steps } from '../../../common/async/time-slices.ts';
import { failedPrecondition } from '../../../common/base/errors.ts';
import { belongsTo } from '../../../common/data/volume-origin.ts';
import { isBindName, STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import type { Empty, ReleaseStackVolumeRequest } from '../../../proto/gen/swarm/control.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State } from '../../../proto/gen/swarm/volumes.ts';
import { requireLevel } from '../../admission/feature-gate.ts';
import { type ControlContext, writeOnce } from '../../admission/write.ts';
import {
  accessOf,
  declaredOrigin,
  indexMounts,
  type MountIndex,
  originsOf,
  ownerOfData,
  usageOf,
} from '../../model/volumes/access.ts';
import { disown, restamp, updateClaim } from '../../model/volumes/claims.ts';
import { endPolicies } from '../../model/volumes/copies/protection.ts';
import { standbyOf, updateStandby, withReleased } from '../../model/volumes/copies/standby.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import { isStrayCopy } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';
import { requireNoTransferOrHold } from '../holds/checks.ts';

export interface OwnedVolume {
  readonly name: string;
  readonly copies: readonly VolumeClaim[];
  readonly standbyNodeIds: readonly string[];
  /** Why no request may remove it with the stack. */
  readonly refusal: string | undefined;
  /** The stack owns it, but only mounts it as external, or neither declares nor created it. */
  readonly isExternal: boolean;
}

/** Older nodes do not report their volumes. */
const REMOVAL = {
  name: "removing a stack's volumes",
  level: STAMPS_FEATURE_LEVEL,
  scope: 'nodes',
} as const;

/** Those that it owns or mounts, and their kept copies. Throws SWM_CONFLICT if one to remove is being moved or restored. */
export function* volumesOfStack(tx: ReadTx, stack: string): Steps<OwnedVolume[]> {
  requireLevel(tx, REMOVAL);
  const index = indexMounts(tx);
  const volumes: OwnedVolume[] = [];
  const names = new Set([
    ...Array.from(tx.all('claim'), ({ volume }) => volume),
    ...Array.from(tx.all('protection'), ({ id }) => id),
  ]);
  for (const name of [...names].sort()) {
    const volume = assess(tx, stack, name, index);
    if (volume && hasData(tx, volume)) volumes.push(volume);
    if (volume && !volume.refusal && !volume.isExternal)
      for (const copy of volume.copies) requireNoTransferOrHold(tx, copy);
    yield;
  }
  return volumes;
}

/** Undefined if it is gone. Throws unless the stack is removed, and the volume is its alone. */
export function removableVolume(tx: ReadTx, stack: string, name: string): OwnedVolume | undefined {
  if (tx.find('service', { stack }).length + tx.find('stack', { name: stack }).length > 0)
    throw failedPrecondition(`stack ${stack} is still deployed`, 'Remove it first.');
  const volume = assess(tx, stack, name, indexMounts(tx));
  // The standby copy and the policies of an emptied volume outlast its last record.
  if (tx.find('claim', { volume: name }).length === 0) return volume?.refusal ? undefined : volume;
  const refusal = volume ? volume.refusal : `stack ${stack} does not own it`;
  if (!volume || refusal) throw failedPrecondition(`volume ${name} is not removed: ${refusal}`);
  for (const copy of volume.copies) requireNoTransferOrHold(tx, copy);
  return volume;
}

/** Makes the copies that no node could delete stale, so that no task waits for them or mounts them. */
export async function releaseStackVolume(
  context: ControlContext,
  { name, volume }: ReleaseStackVolumeRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const found = removableVolume(tx, name, volume);
    if (!found) return volume;
    for (const claim of found.copies) {
      disown(tx, claim, claim.owners);
      updateClaim(tx, claim.id, { isReleased: true, isRestored: false, isReplaced: false });
      if (claim.isMissing || !claim.stamp) tx.remove('claim', claim.id);
      else if (!claim.stamp.isRemote && copyState(claim) !== 'stale')
        restamp(tx, claim.id, { state: State.SUPERSEDED, transfer: '' });
    }
    const standby = standbyOf(tx, volume);
    if (standby) {
      // The command has named every standby copy, so none becomes a kept volume.
      const placements = standby.placements.map((one) => ({ ...one, mustKeep: false }));
      updateStandby(tx, volume, withReleased({ ...standby, placements }));
    }
    endPolicies(tx, volume);
    return volume;
  });
  return {};
}

export function standbyNodeIds(tx: ReadTx, volume: string): string[] {
  return standbyOf(tx, volume)?.placements.map(({ nodeId }) => nodeId) ?? [];
}

function hasData(tx: ReadTx, volume: OwnedVolume): boolean {
  return volume.standbyNodeIds.length > 0 || volume.copies.some((copy) => !isTombstone(tx, copy));
}

/** The record remains only to make the copy stale if its machine joins again. */
function isTombstone(tx: ReadTx, claim: VolumeClaim): boolean {
  return claim.isReleased && copyState(claim) === 'stale' && !tx.get('node', claim.nodeId);
}

function assess(
  tx: ReadTx,
  stack: string,
  name: string,
  index: MountIndex,
): OwnedVolume | undefined {
  const access = isBindName(name) ? undefined : accessOf(tx, name, index);
  if (!access) return undefined;
  const copies = tx.find('claim', { volume: name });
  const original = copies[0]?.stamp?.kept?.volume;
  const isListed =
    access.stack === stack ||
    index.get(name)?.some((use) => use.stack === stack) ||
    (original && accessOf(tx, original, index)?.stack === stack);
  if (!isListed) return undefined;
  const { uses, otherUse } = usageOf(tx, access, stack, index);
  const origins = originsOf(tx, name);
  const copyOwners = access.coversAllCopies ? [] : origins.map((origin) => origin.stack);
  const foreign = [ownerOfData(access, origins), access.stack, ...copyOwners].find(
    (one) => one !== stack,
  );
  const isRestored = access.isHandedOver === false || isStrayCopy(tx, access, stack);
  const refusal = [
    foreign !== undefined && `it ${belongsTo(foreign)}`,
    otherUse,
    isRestored && 'it is a restored copy, and no deploy has passed it to the stack',
  ].find((text) => typeof text === 'string');
  const creators = access.isHandedOver ? [] : origins;
  const declarations = uses.length > 0 ? uses.map(({ mount }) => declaredOrigin(mount)) : creators;
  const isUndeclared = declarations.length > 0 && declarations.every((one) => one.stack !== stack);
  const isKeptCopy = original !== undefined && uses.length === 0;
  return {
    name,
    copies,
    standbyNodeIds: standbyNodeIds(tx, name),
    refusal:
      refusal ?? (isKeptCopy && isUndeclared ? 'the stack did not create its data' : undefined),
    isExternal: isUndeclared && !isKeptCopy,
  };
}
