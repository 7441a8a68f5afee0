// The part of a standby status that follows from the store alone.

import { isDeepStrictEqual } from 'node:util';
import { StandbyStatus } from '../../../proto/gen/swarm/protection.ts';
import { isEmptiedSince } from '../../model/volumes/copies/lineage.ts';
import { membersOf } from '../../model/volumes/copies/snapshot-group.ts';
import {
  runningPromotion,
  standbyOf,
  updateStandby,
  withKept,
  withLeftoversKept,
  withReleased,
} from '../../model/volumes/copies/standby.ts';
import { homeOf } from '../../model/volumes/copies/standby-home.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { intervalOf, isGroupLost } from './group.ts';
import { NO_ERROR } from './status.ts';

/** Lets a client that waits out an election read the outcome. */
export const PROMOTION_KEPT_MS = 120_000;

export function isStatusCurrent(tx: ReadTx, volume: string, now: number): boolean {
  return isDeepStrictEqual(standbyOf(tx, volume), nextStatus(tx, volume, now));
}

export function refreshStatus(tx: WriteTx, volume: string, now: number): void {
  const [stored, standby] = [tx.get('protection', volume), nextStatus(tx, volume, now)];
  if (standby) updateStandby(tx, volume, standby);
  else if (stored?.standby) tx.update('protection', { ...stored, standby });
}

function nextStatus(tx: ReadTx, volume: string, now: number): StandbyStatus | undefined {
  if (runningPromotion(tx.get('protection', volume))) return standbyOf(tx, volume);
  const { state, claim } = homeOf(tx, volume);
  const wantedMs = intervalOf(tx, membersOf(tx, volume));
  const exists = (nodeId: string) => tx.get('node', nodeId) !== undefined;
  let status = { ...(standbyOf(tx, volume) ?? StandbyStatus.fromPartial({})) };
  if (wantedMs === 0 && (!claim || (state === 'healthy' && !isGroupLost(tx, volume))))
    status =
      claim && isEmptiedSince(tx, claim, status.copy)
        ? withKept(status)
        : withReleased(claim ? withLeftoversKept(tx, status, claim) : status);
  status.placements = status.placements.filter(({ nodeId }) => exists(nodeId));
  status.snapshotNodeIds = status.snapshotNodeIds.filter(exists);
  const { copy, promotion } = status;
  // A move may have taken the volume to its standby copy's node.
  if (copy && (!exists(copy.nodeId) || (state === 'healthy' && copy.nodeId === claim.nodeId)))
    status.copy = undefined;
  if (promotion && Math.abs(now - (promotion.endedAt?.getTime() ?? 0)) >= PROMOTION_KEPT_MS)
    status.promotion = undefined;
  status.everyMs = state === 'absent' ? 0 : wantedMs;
  status.wantedSince =
    status.everyMs && !status.copy ? (status.wantedSince ?? new Date(now)) : undefined;
  if (status.everyMs > 0) return status;
  const isEmpty = status.placements.length + status.snapshotNodeIds.length === 0;
  if (isEmpty && !status.copy && !status.promotion) return undefined;
  return { ...status, ...NO_ERROR, targetNodeId: '' };
}
