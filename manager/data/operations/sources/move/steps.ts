import { SwarmError } from '../../../../../common/base/errors.ts';
import {
  VolumeMove_Phase as Phase,
  type VolumeClaim,
  type VolumeMove,
} from '../../../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State } from '../../../../../proto/gen/swarm/volumes.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import {
  claimId,
  claimVolume,
  handOver,
  includesOwner,
  restamp,
  updateClaim,
} from '../../../../model/volumes/claims.ts';
import { copyState } from '../../../../model/volumes/copy-state.ts';
import { transferId } from '../../../../model/volumes/moves.ts';
import type { ReadTx, WriteTx } from '../../../../store/types.ts';
import { type Copy, createHold, holdOf, releaseHold } from '../../../holds/holds.ts';
import { checkTarget } from '../../../target-fit.ts';
import { type MoveGroup, moveGroup } from './plan.ts';

/** The transactions of a move that change more than its phase. Each leaves exactly one copy as the owner. */

export function copiesOn(nodeId: string, { volumes }: VolumeMove): Copy[] {
  return volumes.map((volume) => ({ volume, nodeId }));
}

/** Holds the source, which stops its tasks, and the target, so that no task sees the copy before it is the owner. */
export function stopTasks(tx: WriteTx, move: VolumeMove): void {
  const { slots } = recheck(tx, move);
  const reason = `a move to ${nodeName(tx, move.toNodeId)}`;
  for (const copy of allCopies(move)) {
    createHold(tx, { ...copy, holder: move.id, reason, isLeased: false });
  }
  tx.update('move', { ...move, phase: Phase.STOPPING, slots, progress: undefined });
}

/** The commit point: the target's copies become the owners, and the tasks may start. */
export function switchOwner(tx: WriteTx, move: VolumeMove): void {
  recheck(tx, move);
  if (!isSealed(tx, move)) throw new SwarmError('SWM_CONFLICT', 'a copy changed during the move');
  for (const source of copiesOn(move.fromNodeId, move)) {
    const { volume } = source;
    const claims = tx.find('claim', { volume });
    // A slot without a claim, which ran before claims were recorded, follows its data too.
    const unclaimed = (holdOf(tx, source)?.slots ?? []).filter(
      (slot) => !claims.some(({ owners }) => includesOwner(owners, slot)),
    );
    if (unclaimed.length > 0) claimVolume(tx, source, unclaimed);
    const claim = tx.get('claim', claimId(source.nodeId, volume));
    if (claim) switchRecord(tx, move, claim);
  }
  for (const copy of allCopies(move)) releaseHold(tx, copy, move.id);
  tx.update('move', { ...move, phase: Phase.COMPLETED });
}

/** Whether both nodes have reported that nothing can mount their copies, which are therefore equal. */
export function isSealed(tx: ReadTx, move: VolumeMove): boolean {
  const isIn =
    (state: State) =>
    ({ volume, nodeId }: Copy) => {
      const { stamp, isMissing } = tx.get('claim', claimId(nodeId, volume)) ?? {};
      if (isMissing || tx.get('node', nodeId)?.volumesUnreported) return false;
      return stamp?.state === state && stamp.transfer === transferId(move, volume);
    };
  if (!move.isStamped) return true;
  return (
    copiesOn(move.fromNodeId, move).every(isIn(State.OUTGOING)) &&
    copiesOn(move.toNodeId, move).every(isIn(State.INCOMING))
  );
}

function switchRecord(tx: WriteTx, { toNodeId, isStamped }: VolumeMove, source: VolumeClaim): void {
  const targetId = claimId(toNodeId, source.volume);
  handOver(tx, source, { volume: source.volume, nodeId: toNodeId });
  if (isStamped) {
    restamp(tx, source.id, { state: State.MOVED });
    restamp(tx, targetId, { state: State.ACTIVE, transfer: '' });
    return;
  }
  // The target's copy has a new ID, and its record may still have that of the copy that it replaced.
  updateClaim(tx, targetId, { stamp: undefined, desiredStamp: undefined });
  if (source.stamp) updateClaim(tx, source.id, { isReleased: true, isRestored: false });
}

/** Ends a move without switching, so that the tasks start on the source again. */
export function abandonMove(
  tx: WriteTx,
  move: VolumeMove,
  outcome: Pick<VolumeMove, 'phase' | 'error'>,
): void {
  const needsCleanup = move.phase >= Phase.COPYING && !hasOnlyTargetCopy(tx, move);
  // A copy that may be installed stays held until it is discarded.
  const mayBeInstalled = needsCleanup && move.phase === Phase.INSTALLING;
  const released = mayBeInstalled ? copiesOn(move.fromNodeId, move) : allCopies(move);
  for (const copy of released) releaseHold(tx, copy, move.id);
  tx.update('move', { ...move, ...outcome, needsCleanup });
}

/** The source lost its data after the final pass, so the installed copies stay for a user to adopt. */
function hasOnlyTargetCopy(tx: ReadTx, move: VolumeMove): boolean {
  const claimsOn = (nodeId: string) =>
    move.volumes.map((volume) => tx.get('claim', claimId(nodeId, volume)));
  return (
    claimsOn(move.fromNodeId).some((one) => one && copyState(one) === 'missing') &&
    claimsOn(move.toNodeId).every(
      (one) => one && one.stamp?.transfer === transferId(move, one.volume),
    )
  );
}

export function finishCleanup(tx: WriteTx, move: VolumeMove): void {
  for (const copy of copiesOn(move.toNodeId, move)) releaseHold(tx, copy, move.id);
  tx.update('move', { ...move, needsCleanup: false });
}

function allCopies(move: VolumeMove): Copy[] {
  return [...copiesOn(move.fromNodeId, move), ...copiesOn(move.toNodeId, move)];
}

/** Services and nodes may have changed since the move began. */
function recheck(tx: ReadTx, move: VolumeMove): MoveGroup {
  const group = moveGroup(tx, move.fromNodeId, move.volumes);
  const added = group.volumes.filter((volume) => !move.volumes.includes(volume));
  if (added.length > 0) {
    const message = `volume ${added.join(', ')} was added to the service during the move`;
    throw new SwarmError('SWM_CONFLICT', message, { hint: 'Start the move again.' });
  }
  checkTarget(tx, move, group);
  return group;
}
