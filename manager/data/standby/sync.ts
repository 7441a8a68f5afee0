// One update of a group's standby copies.

import { isSwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import type { JobProgress } from '../../../common/data/backups/snapshot.ts';
import { STANDBY_LIMITS } from '../../../common/limits/standby.ts';
import { StandbyCopy } from '../../../proto/gen/swarm/protection.ts';
import { storesLineage } from '../../model/volumes/copies/lineage.ts';
import { standbyOf, updateStandby } from '../../model/volumes/copies/standby.ts';
import { homeOf, succeeds } from '../../model/volumes/copies/standby-home.ts';
import type { WriteTx } from '../../store/types.ts';
import { discardCopy } from './cleanup.ts';
import { callCopier, type JobContext } from './components.ts';
import type { StandbyCopier, StoredStandby } from './copier.ts';
import { noteNewerCopy, suspectHome } from './inventory.ts';
import { listAfterKeeping, mustKeep } from './keep.ts';
import { isStillWanted, type Sync } from './schedule.ts';
import { addPlacement, copyFrom, errorText, NO_ERROR, placementOf } from './status.ts';

export type SyncOutcome = 'updated' | 'deferred' | 'failed' | 'target-unusable';

type Stored = ReadonlyMap<string, StoredStandby>;

/** Rejects only if it was aborted, or the outcome could not be stored. */
export async function runSync(
  context: JobContext,
  sync: Sync,
  mayDefer: boolean,
): Promise<SyncOutcome> {
  const { store, clock, random, logger, signal } = context;
  const { group, request, toNodeId } = sync;
  let isAtTarget = true;
  try {
    const stored = await listWithoutReleased(context, sync);
    if (!(await store.update((tx) => begin(tx, sync, stored)))) return 'failed';
    isAtTarget = false;
    const snapshot = { ...request, id: newId(random) };
    const call = {
      snapshot,
      fromNodeId: group.nodeId,
      toNodeId,
      takenAtMs: Math.floor(clock.now()),
      mayDefer,
    };
    const result = await callCopier(context, (copier, limit, progressed) => {
      const onProgress = ({ step }: JobProgress) => {
        isAtTarget = step === 'transfer';
        progressed();
      };
      return copier.sync(call, { signal: limit, onProgress });
    });
    if (result.isDeferred) return 'deferred';
    await store.update((tx) => complete(tx, sync, result, call.takenAtMs));
    return 'updated';
  } catch (error) {
    signal.throwIfAborted();
    if (isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST')) throw error;
    const err = errorText(error);
    logger.warn(
      { volumes: group.volumes, nodeId: toNodeId, err },
      'failed to update a standby copy',
    );
    const failures = await store.update((tx) => fail(tx, sync, err, clock.now()));
    const isLasting =
      isSwarmError(error, 'SWM_RESOURCE_EXHAUSTED', 'SWM_CONFLICT') ||
      failures >= STANDBY_LIMITS.targetFailures.max;
    return isAtTarget && isLasting ? 'target-unusable' : 'failed';
  }
}

/** A released copy would look like another volume's last one once its placement is reused. */
async function listWithoutReleased(
  context: JobContext,
  { group, toNodeId }: Sync,
): Promise<Stored> {
  const volumes = context.store.view((tx) =>
    group.volumes.filter((name) => {
      const placement = placementOf(tx, name, toNodeId);
      return placement?.isReleased && !placement.mustKeep;
    }),
  );
  for (const volume of volumes) await discardCopy(context, toNodeId, volume);
  return listAfterKeeping(context, toNodeId, group.volumes);
}

/** Returns whether the target's copies may be overwritten. A restored store may not know them. */
function begin(tx: WriteTx, sync: Sync, stored: Stored): boolean {
  const { group, request, toNodeId } = sync;
  if (!isStillWanted(tx, request.volumes[0]?.name ?? '', sync)) return false;
  const copies = request.volumes.flatMap(({ name }) => stored.get(name) ?? []);
  if (copies.some((found) => mustKeep(tx, toNodeId, found))) return false;
  const foreign = copies.filter((found) => {
    const { claim } = homeOf(tx, found.volume);
    return claim && !succeeds(claim, found);
  });
  for (const found of foreign) {
    const { volume, dataId } = found;
    // The home now counts as replaced, and a user chooses.
    addPlacement(tx, volume, toNodeId, dataId);
    updateStandby(tx, volume, { copy: copyFrom(tx, toNodeId, found) });
  }
  if (foreign.length > 0) return false;
  for (const found of copies) noteNewerCopy(tx, toNodeId, found);
  if (copies.some(({ volume }) => suspectHome(tx, volume))) return false;
  for (const { name, dataId } of request.volumes) {
    addPlacement(tx, name, toNodeId, dataId);
    const { snapshotNodeIds = [], copy } = standbyOf(tx, name) ?? {};
    updateStandby(tx, name, {
      targetNodeId: toNodeId,
      snapshotNodeIds: [...new Set([...snapshotNodeIds, group.nodeId])],
      copy: copy?.nodeId === toNodeId && !stored.has(name) ? undefined : copy,
    });
  }
  return true;
}

function complete(
  tx: WriteTx,
  { request, toNodeId: nodeId }: Sync,
  result: Awaited<ReturnType<StandbyCopier['sync']>>,
  takenAtMs: number,
): void {
  for (const { name, dataId, generation } of request.volumes) {
    const placement = placementOf(tx, name, nodeId);
    if (!placement || placement.isReleased || placement.mustKeep) continue;
    const { bytes, stamp } = result.volumes.find((one) => one.name === name) ?? {};
    const copy = StandbyCopy.fromPartial({
      nodeId,
      snapshotId: result.id,
      takenAt: new Date(takenAtMs),
      dataId,
      generation,
      bytes,
      lineage: stamp?.lineage && storesLineage(tx) ? stamp.lineage : undefined,
      sentBytes: result.sentBytes,
      pausedMs: Math.round(result.pausedMs),
    });
    updateStandby(tx, name, { ...NO_ERROR, copy, wantedSince: undefined });
  }
}

/** Returns the number of consecutive failures. */
function fail(tx: WriteTx, { request }: Sync, error: string, now: number): number {
  const names = request.volumes.map(({ name }) => name);
  const failures = 1 + Math.max(...names.map((name) => standbyOf(tx, name)?.failures ?? 0));
  for (const name of names)
    updateStandby(tx, name, { error, hasNoNode: false, failures, failedAt: new Date(now) });
  return failures;
}
