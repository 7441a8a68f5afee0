// Records what nodes report about their volumes.

import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  changedStamp,
  inventoryDigest,
  isBindName,
  STAMPS_FEATURE_LEVEL,
} from '../../../../common/data/volume-stamp.ts';
import { isVolumeName } from '../../../../common/docker/containers/volume-name.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { VOLUME_RECORD_LIMITS } from '../../../../common/limits/volume-records.ts';
import type { ReportVolumesRequest } from '../../../../proto/gen/swarm/dispatcher.ts';
import { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import {
  StampedVolume,
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../../proto/gen/swarm/volumes.ts';
import { raiseRequiredLevel, supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { forgetVolume } from '../../../model/volumes/claim-lifecycle.ts';
import { claimId, includesOwner } from '../../../model/volumes/claims.ts';
import { expectedAfter } from '../../../model/volumes/copies/lineage.ts';
import { noteRestoredHome } from '../../../model/volumes/copies/replaced-home.ts';
import { stampOf } from '../../../model/volumes/copy-state.ts';
import { inheritOwner } from '../../../model/volumes/ownership.ts';
import { reconcileData } from '../../../model/volumes/reconcile-copy.ts';
import { sizeOf } from '../../../store/encoding/sizes.ts';
import type { ReadTx, Store, WriteTx } from '../../../store/types.ts';
import type { Session } from '../session.ts';

/** Whether the records of a node that registers with this digest differ from its disk. */
export function needsFullReport(tx: ReadTx, nodeId: string, digest: string | undefined): boolean {
  if (digest === undefined) return false;
  const recorded = tx
    .find('claim', { nodeId })
    .filter(({ isMissing }) => !isMissing)
    .map(({ volume, stamp }) => ({ name: volume, stamp }));
  return inventoryDigest(recorded) !== digest;
}

/** Resolves once the report is committed. One that has no news writes nothing. */
export async function recordReport(
  { store, clock }: { readonly store: Store; readonly clock: Clock },
  session: Session,
  { volumes, removed, isFirst, isLast }: ReportVolumesRequest,
): Promise<void> {
  if (!store.view((tx) => supportsLevel(tx, STAMPS_FEATURE_LEVEL))) {
    const message = `volume reports require feature level ${STAMPS_FEATURE_LEVEL} on all managers`;
    throw new SwarmError('SWM_NOT_IMPLEMENTED', message);
  }
  checkLimit(VOLUME_RECORD_LIMITS.perReport, 'volumes', Math.max(volumes.length, removed.length));
  const { nodeId } = session;
  const records = () => store.view((tx) => tx.find('claim', { nodeId }));
  // A later session has compared its digest with the records as they were then.
  const write = <I>(items: Iterable<I>, step: (tx: WriteTx, item: I) => void) =>
    store.batch(items, (tx, item) => {
      session.signal.throwIfAborted();
      step(tx, item);
    });

  if (isFirst) session.unlistedVolumes = new Set(records().map(({ volume }) => volume));
  await write(removed, (tx, volume) => forgetVolume(tx, { volume, nodeId }));
  const accepted = store.view((tx) => withinLimits(tx, nodeId, volumes));
  await write(accepted, (tx, volume) => record(tx, nodeId, volume, clock.now()));
  // A late final pass can undo a change before the node has reported it, which leaves the record as it is.
  for (const { name } of accepted) {
    const claim = store.view((tx) => tx.get('claim', claimId(nodeId, name)));
    if (claim) session.noteClaim(claim);
  }
  const unlisted = session.unlistedVolumes;
  if (!unlisted) return;
  for (const { name } of volumes) unlisted.delete(name);
  if (!isLast) return;
  await write(unlisted, (tx, name) => record(tx, nodeId, { name }, clock.now()));
  await write([nodeId], (tx) => {
    const node = tx.get('node', nodeId);
    if (node?.volumesUnreported)
      tx.update('node', { ...node, volumesUnreported: undefined, predatesRestore: undefined });
  });
  session.unlistedVolumes = undefined;
}

/** Skips entries rather than refuse the report, which would leave all of the node's volumes unknown. */
function withinLimits(
  tx: ReadTx,
  nodeId: string,
  volumes: readonly StampedVolume[],
): StampedVolume[] {
  const { max } = VOLUME_RECORD_LIMITS.perNode;
  const mayExceed = tx.count('claim') + volumes.length > max;
  let free = mayExceed ? max - tx.find('claim', { nodeId }).length : Infinity;
  return volumes
    .filter(isValid)
    .filter(({ name }) => tx.get('claim', claimId(nodeId, name)) || free-- > 0);
}

function isValid(volume: StampedVolume): boolean {
  const { name, stamp } = volume;
  if (!isBindName(name) && !isVolumeName(name)) return false;
  if (sizeOf(StampedVolume, volume) > VOLUME_RECORD_LIMITS.stampBytes.max) return false;
  if (!stamp) return true;
  return (
    stamp.id !== '' && stamp.state in State && stamp.users.length <= VOLUME_RECORD_LIMITS.users.max
  );
}

function record(tx: WriteTx, nodeId: string, { name, stamp }: StampedVolume, now: number): void {
  const id = claimId(nodeId, name);
  const stored = tx.get('claim', id);
  if (stamp) {
    if (stored && !stored.isMissing && isDeepStrictEqual(stored.stamp, stamp)) return;
    raiseRequiredLevel(tx, STAMPS_FEATURE_LEVEL);
    if (stored) noteRestoredHome(tx, stored, stamp);
    if (!stored?.stamp?.kept) inheritOwner(tx, name, stamp);
    const expected = stored && expectedAfter(tx, stored, nodeId, stamp);
    if (stored)
      tx.update('claim', {
        ...withReported(tx, stored, stamp),
        expected,
      });
    else tx.create('claim', VolumeClaim.fromPartial({ id, volume: name, nodeId, stamp }));
  } else if (stored?.owners.length === 0) tx.remove('claim', id);
  // A record without a stamp may be that of a task that has yet to start.
  else if (stored?.stamp && !stored.isMissing) tx.update('claim', { ...stored, isMissing: true });
  reconcileData(tx, id, now);
}

/** The disk outranks the store: a desired stamp is dropped unless the node has yet to apply it. */
function withReported(tx: ReadTx, claim: VolumeClaim, stamp: VolumeStamp): VolumeClaim {
  const desired = changedStamp(stamp, { expected: claim.stamp, desired: claim.desiredStamp });
  const isOtherData = claim.stamp && ![claim.stamp.id, stampOf(claim)?.id].includes(stamp.id);
  const isForeign =
    claim.owners.length > 0 && !stamp.users.some((user) => includesOwner(claim.owners, user));
  // An older disk image can have a deleted volume of the same slot. Only a restored store may be the older one.
  const wasPinned = claim.stamp?.users.some(
    (user) => user.isPinned && includesOwner(claim.owners, user),
  );
  const isOfPredecessor =
    Boolean(wasPinned) &&
    !claim.isReleased &&
    !claim.isMissing &&
    !tx.get('node', claim.nodeId)?.predatesRestore;
  return {
    ...claim,
    ...(isOtherData && { formerOwners: [], isReleased: false }),
    stamp,
    desiredStamp: desired === stamp ? undefined : desired,
    isMissing: false,
    isReplaced: (isForeign || isOfPredecessor) && (isOtherData || claim.isReplaced),
  };
}
