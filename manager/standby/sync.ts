// One update of a group's standby copies.

import type { JobProgress, SnapshotSource } from '../../common/backups/snapshot.ts';
import { isSwarmError, SwarmError } from '../../common/errors.ts';
import { newId } from '../../common/ids.ts';
import { STANDBY_LIMITS } from '../../common/limits/standby.ts';
import { StandbyCopy } from '../../proto/gen/swarm/protection.ts';
import { nodeName } from '../model/node-name.ts';
import { standbyOf, updateStandby } from '../model/volumes/standby.ts';
import { homeOf, succeeds } from '../model/volumes/standby-home.ts';
import type { WriteTx } from '../store/types.ts';
import { callCopier, type JobContext, listStandbys } from './components.ts';
import type { StandbyCopier, StandbyRef, StoredStandby } from './copier.ts';
import { isStillWanted, type Sync } from './schedule.ts';
import { addPlacement, copyFrom, errorText, NO_ERROR } from './status.ts';

export type SyncOutcome = 'updated' | 'failed' | 'target-unusable';

type Stored = ReadonlyMap<string, StoredStandby>;

/** Rejects only if it was aborted, or the outcome could not be stored. */
export async function runSync(context: JobContext, sync: Sync): Promise<SyncOutcome> {
  const { store, clock, random, logger, signal } = context;
  const { group, request, toNodeId } = sync;
  let isAtTarget = true;
  try {
    const stored = await listWithoutReleased(context, sync);
    if (!(await store.update((tx) => begin(tx, sync, stored)))) return 'failed';
    await discardReplaced(context, sync, stored);
    isAtTarget = false;
    const snapshot = { ...request, id: newId(random) };
    const call = {
      snapshot,
      fromNodeId: group.nodeId,
      toNodeId,
      takenAtMs: Math.floor(clock.now()),
    };
    const result = await callCopier(context, (copier, limit, progressed) => {
      const onProgress = ({ step }: JobProgress) => {
        isAtTarget = step === 'transfer';
        progressed();
      };
      return copier.sync(call, { signal: limit, onProgress });
    });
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
    group.volumes.filter((name) =>
      standbyOf(tx, name)?.placements.some((one) => one.nodeId === toNodeId && one.isReleased),
    ),
  );
  await discard(context, { nodeId: toNodeId, volumes });
  return listStandbys(context, toNodeId);
}

/** Nodes never overwrite other or newer data. `begin` has checked that a user replaced it. */
function discardReplaced(
  context: JobContext,
  { request, toNodeId }: Sync,
  stored: Stored,
): Promise<void> {
  const replaced = request.volumes.filter(
    (source) => stored.has(source.name) && !isAncestor(stored, source),
  );
  return discard(context, { nodeId: toNodeId, volumes: replaced.map(({ name }) => name) });
}

function isAncestor(stored: Stored, { name, dataId, generation }: SnapshotSource): boolean {
  const found = stored.get(name);
  return found?.dataId === dataId && found.generation <= generation;
}

async function discard(context: JobContext, ref: StandbyRef): Promise<void> {
  if (ref.volumes.length > 0)
    await callCopier(context, (copier, signal) => copier.discard(ref, 'standby', signal));
}

/** Returns whether the target's copies may be overwritten. A restored store may not know them. */
function begin(tx: WriteTx, sync: Sync, stored: Stored): boolean {
  const { group, request, toNodeId } = sync;
  if (!isStillWanted(tx, request.volumes[0]?.name ?? '', sync)) return false;
  const foreign = request.volumes.flatMap(({ name }) => {
    const [{ claim }, found] = [homeOf(tx, name), stored.get(name)];
    return claim && found && !succeeds(claim, found) ? [found] : [];
  });
  for (const found of foreign) {
    const { volume, dataId } = found;
    if ((standbyOf(tx, volume)?.copy?.nodeId ?? toNodeId) !== toNodeId) {
      const message = `${nodeName(tx, toNodeId)} has a standby copy of other data named ${volume}`;
      const hint = `To give that data up: swarmctl volume adopt ${nodeName(tx, group.nodeId)}/${volume}`;
      throw new SwarmError('SWM_CONFLICT', message, { hint });
    }
    // The home now counts as replaced, and a user chooses.
    addPlacement(tx, volume, toNodeId, dataId);
    updateStandby(tx, volume, { copy: copyFrom(toNodeId, found) });
  }
  if (foreign.length > 0) return false;
  for (const source of request.volumes) {
    const { name, dataId } = source;
    addPlacement(tx, name, toNodeId, dataId);
    const { snapshotNodeIds = [], copy } = standbyOf(tx, name) ?? {};
    updateStandby(tx, name, {
      targetNodeId: toNodeId,
      snapshotNodeIds: [...new Set([...snapshotNodeIds, group.nodeId])],
      copy: copy?.nodeId === toNodeId && !isAncestor(stored, source) ? undefined : copy,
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
    const placement = standbyOf(tx, name)?.placements.find((one) => one.nodeId === nodeId);
    if (!placement || placement.isReleased) continue;
    const copy = StandbyCopy.fromPartial({
      nodeId,
      snapshotId: result.id,
      takenAt: new Date(takenAtMs),
      dataId,
      generation,
      bytes: result.volumes.find((one) => one.name === name)?.bytes,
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
