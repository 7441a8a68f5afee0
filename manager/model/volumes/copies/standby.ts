// What a protection record says about its standby copy.

import { isDeepStrictEqual } from 'node:util';
import { isStale } from '../../../../common/data/volume-stamp.ts';
import type { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import {
  StandbyPromotion_Phase as Phase,
  type StandbyPromotion,
  StandbyStatus,
  VolumeProtection,
} from '../../../../proto/gen/swarm/protection.ts';
import type { ReadTx, WriteTx } from '../../../store/types.ts';
import { copyState, generationsOf, stampOf } from '../copy-state.ts';
import { mayShrink } from './lineage.ts';

type Protection = VolumeProtection | undefined;

/** Covers an election, and a transfer that outlasts a short interval. */
const OVERDUE_MARGIN_MS = 60_000;

/** The age of the last complete copy's snapshot. Undefined without a copy. */
export function standbyAgeMs(protection: Protection, now: number): number | undefined {
  const takenAt = protection?.standby?.copy?.takenAt;
  return takenAt && Math.max(0, now - takenAt.getTime());
}

/** Infinity unless the volume has data and its group has a policy. */
export function standbyOverdueAt(protection: Protection): number {
  const { copy, wantedSince, everyMs } = protection?.standby ?? {};
  const since = copy?.takenAt ?? wantedSince;
  return since && everyMs ? since.getTime() + 2 * everyMs + OVERDUE_MARGIN_MS : Infinity;
}

export function isStandbyOverdue(protection: Protection, now: number): boolean {
  return now >= standbyOverdueAt(protection);
}

export function runningPromotion(protection: Protection): StandbyPromotion | undefined {
  const promotion = protection?.standby?.promotion;
  return promotion && promotion.phase < Phase.COMPLETED ? promotion : undefined;
}

export function standbyOf(tx: ReadTx, volume: string): StandbyStatus | undefined {
  return tx.get('protection', volume)?.standby;
}

/** Creates the record of a group member that has no policy of its own. */
export function updateStandby(tx: WriteTx, volume: string, change: Partial<StandbyStatus>): void {
  const stored = tx.get('protection', volume);
  const standby = { ...(stored?.standby ?? StandbyStatus.fromPartial({})), ...change };
  if (!stored) tx.create('protection', VolumeProtection.fromPartial({ id: volume, standby }));
  else if (!isDeepStrictEqual(stored.standby, standby))
    tx.update('protection', { ...stored, standby });
}

/** Lets the controller remove the standby copies of `dataId`, or all of them. */
export function withReleased(status: StandbyStatus, dataId?: string): StandbyStatus {
  const isMeant = (one: { dataId: string }) => dataId === undefined || one.dataId === dataId;
  return {
    ...status,
    replacementGeneration: 0,
    placements: status.placements.map((one) => (isMeant(one) ? { ...one, isReleased: true } : one)),
    copy: status.copy && isMeant(status.copy) ? undefined : status.copy,
  };
}

/** Has the controller turn the standby copies into volumes: they are the last full ones of an emptied volume. */
export function withKept(status: StandbyStatus): StandbyStatus {
  return {
    ...status,
    copy: undefined,
    placements: status.placements.map((one) => ({ ...one, mustKeep: true })),
  };
}

/**
 * Has the controller keep the copies on former targets, if `home` was ever emptied or replaced. The store has
 * the version of the newest copy only, and a node that was down may have the last one from before.
 */
export function withLeftoversKept(
  tx: ReadTx,
  status: StandbyStatus,
  home: VolumeClaim,
): StandbyStatus {
  const { copy, replacementGeneration } = status;
  const stamp = stampOf(home);
  const wasEmptied = Boolean(stamp?.lineage?.lastFull) && !mayShrink(tx, home.volume);
  if (!wasEmptied && !(copy && replacementGeneration)) return status;
  const placements = status.placements.map((one) =>
    one.dataId === stamp?.id && one.nodeId !== copy?.nodeId && !one.isReleased
      ? { ...one, mustKeep: true }
      : one,
  );
  return { ...status, placements };
}

/** A user has removed this copy. If it was the current one, its standby copy goes too, or is kept if it `isFuller`. */
export function releaseStandby(tx: WriteTx, claim: VolumeClaim, isFuller: boolean): void {
  const protection = tx.get('protection', claim.volume);
  const [status, stamp] = [protection?.standby, stampOf(claim)];
  if (!status || !stamp || isStale(stamp) || runningPromotion(protection)) return;
  const isLast = generationsOf(tx, claim).every(
    (one) => one.id === claim.id || copyState(one) !== 'current',
  );
  if (!isLast) return;
  const kept = isFuller ? withKept(status) : withLeftoversKept(tx, status, claim);
  updateStandby(tx, claim.volume, withReleased(kept, stamp.id));
}
