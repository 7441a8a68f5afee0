// Promotions as the API returns them.

import type { VolumePromotion } from '../../../../../common/api/data/volume-promotion.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { StandbyPromotion_Phase as Phase } from '../../../../../proto/gen/swarm/protection.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import { isCompletedOwner } from '../../../../model/services/completed.ts';
import { ownerName } from '../../../../model/volumes/claims.ts';
import { runningPromotion, standbyOf } from '../../../../model/volumes/copies/standby.ts';
import { predatesRestoreWarning } from '../../../../model/volumes/copies/standby-home.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { takenAtMs } from '../../../standby/status.ts';
import { changedSecretWarnings } from '../../changed-secrets.ts';
import {
  lossOf,
  oldestSnapshotMs,
  planPromotion,
  promotionWarnings,
  slotsOfVolumes,
} from './plan.ts';

/** The running promotion, or else what a new one would do. Throws as `planPromotion`. */
export function previewPromotion(
  tx: ReadTx,
  volume: string,
  now: number,
  isForced = false,
): VolumePromotion {
  if (runningPromotion(tx.get('protection', volume))) return describePromotion(tx, volume, now);
  const plan = planPromotion(tx, volume, isForced);
  const { volumes, fromNodeId, copy } = plan;
  const takenAt = oldestSnapshotMs(tx, volumes);
  const from = nodeName(tx, fromNodeId);
  const [Reason = `volume ${volume} is in place on ${from}, and its tasks will stop there`] =
    volumes.flatMap((name) => lossOf(tx, name) ?? []);
  return {
    Phase: 'planned',
    ...subject(tx, volumes, fromNodeId, copy.nodeId),
    ...age(takenAt, now),
    Reason,
    HomeIsDown: fromNodeId !== '' && isDown(tx.get('node', fromNodeId)),
    Warnings: promotionWarnings(tx, plan),
    DataWarnings: [
      ...volumes.flatMap((name) => predatesRestoreWarning(tx, name) ?? []),
      ...changedSecretWarnings(tx, { kind: 'standby copy', volumes, takenAtMs: takenAt }),
    ],
    Kept: [],
    Error: '',
  };
}

/** The promotion that is running, or has just ended. */
export function describePromotion(tx: ReadTx, volume: string, now: number): VolumePromotion {
  const promotion = standbyOf(tx, volume)?.promotion;
  if (!promotion) throw new SwarmError('SWM_NOT_FOUND', `volume ${volume} is not being promoted`);
  const { phase, volumes, fromNodeId, copy, kept, error } = promotion;
  const toNodeId = copy?.nodeId ?? '';
  const isWaiting = phase < Phase.COMPLETED && isDown(tx.get('node', toNodeId));
  return {
    Phase: Phase[phase].toLowerCase() as VolumePromotion['Phase'],
    ...subject(tx, volumes, fromNodeId, toNodeId),
    ...age(takenAtMs(copy), now),
    Reason: '',
    Warnings: [],
    Kept: kept,
    Error: isWaiting ? `node ${nodeName(tx, toNodeId)} is down` : error,
  };
}

function subject(
  tx: ReadTx,
  volumes: readonly string[],
  fromNodeId: string,
  toNodeId: string,
): Pick<VolumePromotion, 'Volumes' | 'Slots' | 'From' | 'To'> {
  const node = (ID: string) => ({ ID, Name: nodeName(tx, ID) });
  return {
    Volumes: volumes,
    Slots: slotsOfVolumes(tx, volumes)
      .filter((owner) => !isCompletedOwner(tx, owner))
      .map(ownerName),
    ...(fromNodeId && { From: node(fromNodeId) }),
    To: node(toNodeId),
  };
}

function age(takenAt: number, now: number): Pick<VolumePromotion, 'TakenAt' | 'AgeSeconds'> {
  const AgeSeconds = Math.max(0, Math.ceil((now - takenAt) / 1_000));
  return { TakenAt: new Date(takenAt).toISOString(), AgeSeconds };
}
