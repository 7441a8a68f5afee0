// The transactions of a promotion. Each volume's record has its own copy, home and generation.

import { failedPrecondition } from '../../../../../common/base/errors.ts';
import {
  StandbyPromotion_Phase as Phase,
  StandbyPromotion,
} from '../../../../../proto/gen/swarm/protection.ts';
import { VolumeStamp_State as State } from '../../../../../proto/gen/swarm/volumes.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { claimId, claimVolume, restamp, updateClaim } from '../../../../model/volumes/claims.ts';
import { storesLineage } from '../../../../model/volumes/copies/lineage.ts';
import {
  runningPromotion,
  standbyOf,
  updateStandby,
} from '../../../../model/volumes/copies/standby.ts';
import { homeOf } from '../../../../model/volumes/copies/standby-home.ts';
import { copyState, highestGeneration, stampOf } from '../../../../model/volumes/copy-state.ts';
import { reconcileData } from '../../../../model/volumes/reconcile-copy.ts';
import type { ReadTx, WriteTx } from '../../../../store/types.ts';
import { fenceTasks } from '../../../holds/fence.ts';
import { createHold, releaseHold } from '../../../holds/holds.ts';
import type { StoredStandby } from '../../../standby/copier.ts';
import { copyFrom, NO_ERROR, takenAtMs } from '../../../standby/status.ts';
import { requireLostHome, requireVacant } from './plan.ts';

/** The lost home may have a generation that it never reported, from a restore. */
const GENERATION_STEP = 2;

type Ref = Pick<StandbyPromotion, 'id' | 'volumes'>;

export interface Part extends StandbyPromotion {
  readonly volume: string;
  readonly toNodeId: string;
}

/** Empty once the promotion has ended. */
export function partsOf(tx: ReadTx, { id, volumes }: Ref): Part[] {
  return volumes.flatMap((volume) => {
    const part = runningPromotion(tx.get('protection', volume));
    return part?.id === id ? [{ ...part, volume, toNodeId: part.copy?.nodeId ?? '' }] : [];
  });
}

export function updateParts(tx: WriteTx, ref: Ref, change: Partial<StandbyPromotion>): void {
  for (const part of partsOf(tx, ref)) updatePart(tx, part, change);
}

export function beginPromotion(tx: WriteTx, ref: Ref & Pick<StandbyPromotion, 'isForced'>): void {
  for (const volume of ref.volumes) {
    const [copy, fromNodeId] = [standbyOf(tx, volume)?.copy, homeOf(tx, volume).claim?.nodeId];
    updateStandby(tx, volume, {
      promotion: StandbyPromotion.fromPartial({ ...ref, copy, fromNodeId }),
    });
  }
}

/** Repeats the checks against the node's disk, and holds both ends, so that a home that returns starts no task. */
export function commitPromotion(
  tx: WriteTx,
  ref: Ref,
  stored: ReadonlyMap<string, StoredStandby>,
): void {
  const parts = partsOf(tx, ref);
  if (parts.length > 0) requireLostHome(tx, ref.volumes, parts[0]?.isForced);
  for (const part of parts) {
    const { volume, fromNodeId, toNodeId, copy } = part;
    const [found, node] = [stored.get(volume), nodeName(tx, toNodeId)];
    if (!found || found.dataId !== copy?.dataId || found.takenAtMs < takenAtMs(copy))
      throw failedPrecondition(`${node} no longer has that standby copy of volume ${volume}`);
    if ((homeOf(tx, volume).claim?.nodeId ?? '') !== fromNodeId)
      throw failedPrecondition(`volume ${volume} has changed its node`);
    requireVacant(tx, volume, toNodeId);
    const generations = tx
      .find('claim', { volume })
      .flatMap((claim) => [claim.stamp?.generation ?? 0, highestGeneration(claim)]);
    const generation = Math.max(found.generation, ...generations) + GENERATION_STEP;
    const reason = `the promotion of its standby copy on ${node}`;
    for (const nodeId of endsOf(part))
      createHold(tx, { volume, nodeId, holder: ref.id, reason, isLeased: false });
    updatePart(tx, part, {
      phase: Phase.PROMOTING,
      copy: copyFrom(tx, toNodeId, found),
      generation,
      error: '',
    });
  }
}

/** Whether a node has reported the promoted volume or, to a restored store, a successor of it. */
export function isReported(tx: ReadTx, { volume, copy, generation }: Part): boolean {
  return tx
    .find('claim', { volume })
    .some(({ stamp }) => stamp && stamp.id === copy?.dataId && stamp.generation >= generation);
}

export function completePromotion(tx: WriteTx, ref: Ref, now: number): void {
  for (const part of partsOf(tx, ref)) {
    const { volume, fromNodeId, toNodeId } = part;
    const [from, to] = [fromNodeId, toNodeId].map((id) => tx.get('claim', claimId(id, volume)));
    // The report has moved the owners of the same data, but not those of a replaced volume.
    if (
      from &&
      to?.stamp?.generation === part.generation &&
      copyState({ ...to, isReplaced: false }) === 'current'
    ) {
      claimVolume(tx, to, from.owners);
      updateClaim(tx, from.id, { isReplaced: false, isRestored: false });
      const isOtherData = stampOf(from)?.id !== to.stamp.id;
      if (isOtherData) updateClaim(tx, from.id, { isReleased: true });
    }
    fenceTasks(tx, { volume, nodeId: fromNodeId });
    end(tx, part, { phase: Phase.COMPLETED, error: '', endedAt: new Date(now) });
    updateStandby(tx, volume, { ...NO_ERROR, copy: undefined, targetNodeId: '' });
  }
}

/** Leaves the old home current. It outranks the promoted generation, since the node may yet report that. */
export function abandonPromotion(tx: WriteTx, ref: Ref, error: string, now: number): void {
  for (const part of partsOf(tx, ref)) {
    const { volume, phase, copy, generation } = part;
    const { claim } = homeOf(tx, volume);
    // The home may have joined again, under another node ID.
    const from = tx.get('claim', claimId(part.fromNodeId, volume)) ?? claim;
    const isHome = from && !from.isMissing && from.stamp?.id === copy?.dataId;
    // A restored store may have missed the completion, and tasks may have written to the promoted copy.
    const mayHaveCompleted = tx.get('node', part.toNodeId)?.predatesRestore;
    const isUndecided = phase === Phase.PROMOTING && !mayHaveCompleted;
    if (isUndecided && isHome && (from === claim || isReported(tx, part))) {
      restamp(tx, from.id, { generation: generation + 1, state: State.ACTIVE, transfer: '' });
      reconcileData(tx, from.id, now);
    }
    end(tx, part, { phase: Phase.FAILED, error, endedAt: new Date(now) });
  }
}

/** An update that was still on its way has replaced the snapshot. */
export function recheckPromotion(tx: WriteTx, ref: Ref): void {
  for (const part of partsOf(tx, ref)) end(tx, part, { phase: Phase.CHECKING });
}

function end(tx: WriteTx, part: Part, change: Partial<StandbyPromotion>): void {
  for (const nodeId of endsOf(part)) releaseHold(tx, { volume: part.volume, nodeId }, part.id);
  updatePart(tx, part, change);
}

function updatePart(tx: WriteTx, part: Part, change: Partial<StandbyPromotion>): void {
  const promotion = StandbyPromotion.fromPartial({ ...part, ...change });
  // An older manager would drop the epoch. The generation fences a deposed leader either way.
  const epoch = storesLineage(tx) ? promotion.epoch : 0;
  updateStandby(tx, part.volume, { promotion: { ...promotion, epoch } });
}

export function endsOf({ fromNodeId, toNodeId }: Part): string[] {
  return [...new Set([fromNodeId, toNodeId])].filter(Boolean);
}
