// Changes to a volume's standby status that several jobs make.

import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { elide } from '../../../common/base/text.ts';
import { STANDBY_LIMITS } from '../../../common/limits/standby.ts';
import { StandbyCopy, type StandbyPlacement } from '../../../proto/gen/swarm/protection.ts';
import { storesLineage } from '../../model/volumes/copies/lineage.ts';
import { standbyOf, updateStandby } from '../../model/volumes/copies/standby.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import type { StoredStandby } from './copier.ts';

export const NO_ERROR = { error: '', hasNoNode: false, failures: 0, failedAt: undefined } as const;

export function errorText(error: unknown): string {
  const hint = isSwarmError(error) ? error.hint : undefined;
  return elide([errorMessage(error), hint].filter(Boolean).join('\n'), STANDBY_LIMITS.error.max);
}

export function copyFrom(tx: WriteTx, nodeId: string, stored: StoredStandby): StandbyCopy {
  const lineage = stored.lineage && storesLineage(tx) ? stored.lineage : undefined;
  return StandbyCopy.fromPartial({
    ...stored,
    lineage,
    nodeId,
    takenAt: new Date(stored.takenAtMs),
  });
}

export function takenAtMs(copy: StandbyCopy | undefined): number {
  return copy?.takenAt?.getTime() ?? 0;
}

/** At the limit it forgets the oldest leftover, which the next inventory of its node finds again. */
export function addPlacement(tx: WriteTx, volume: string, nodeId: string, dataId: string): void {
  const { placements = [], copy } = standbyOf(tx, volume) ?? {};
  const others = placements.filter((one) => one.nodeId !== nodeId);
  if (others.length >= STANDBY_LIMITS.placements.max)
    others.splice(others[0]?.nodeId === copy?.nodeId ? 1 : 0, 1);
  updateStandby(tx, volume, {
    placements: [...others, { nodeId, dataId, isReleased: false, mustKeep: false }],
  });
}

export function placementOf(
  tx: ReadTx,
  volume: string,
  nodeId: string,
): StandbyPlacement | undefined {
  return standbyOf(tx, volume)?.placements.find((one) => one.nodeId === nodeId);
}

export function removePlacement(tx: WriteTx, volume: string, nodeId: string): void {
  const placements = standbyOf(tx, volume)?.placements.filter((one) => one.nodeId !== nodeId);
  if (placements) updateStandby(tx, volume, { placements });
}
