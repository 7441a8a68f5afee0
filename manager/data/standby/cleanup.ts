// Removes the standby copies and snapshots that a volume no longer needs.

import { errorMessage } from '../../../common/base/errors.ts';
import { dataVersionOf } from '../../../common/data/lineage.ts';
import type { DiscardReason } from '../../../common/data/standby-discard.ts';
import { mayShrink } from '../../model/volumes/copies/lineage.ts';
import { standbyOf, updateStandby } from '../../model/volumes/copies/standby.ts';
import { hasReported, homeOf, succeeds } from '../../model/volumes/copies/standby-home.ts';
import { stampOf } from '../../model/volumes/copy-state.ts';
import { isActive } from '../../model/volumes/moves.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { callCopier, type JobContext } from './components.ts';
import type { StoredStandby } from './copier.ts';
import { isGroupLost } from './group.ts';
import { listAfterKeeping, mustKeep } from './keep.ts';
import { removePlacement, takenAtMs } from './status.ts';

export interface Leftover {
  readonly nodeId: string;
  readonly what: 'standby' | 'snapshot';
}

/** Those on nodes that are down are removed when the nodes return. */
export function leftoversOf(tx: ReadTx, volume: string): Leftover[] {
  const status = standbyOf(tx, volume);
  if (!status || tx.find('move', { volume }).some(isActive)) return [];
  const { state, claim } = homeOf(tx, volume);
  const needed = [status.copy?.nodeId, status.targetNodeId].filter((id) => id !== claim?.nodeId);
  const copies = status.placements
    .filter(
      (one) =>
        one.mustKeep || one.isReleased || (state === 'healthy' && !needed.includes(one.nodeId)),
    )
    .map(({ nodeId }): Leftover => ({ nodeId, what: 'standby' }));
  const snapshots = status.snapshotNodeIds
    .filter(() => state === 'healthy' || state === 'absent')
    .filter((nodeId) => status.everyMs === 0 || nodeId !== claim?.nodeId)
    .map((nodeId): Leftover => ({ nodeId, what: 'snapshot' }));
  return [...copies, ...snapshots].filter(({ nodeId }) => hasReported(tx, nodeId));
}

/** Returns whether all leftovers are gone. */
export async function cleanUp(context: JobContext, volume: string): Promise<boolean> {
  const { store, logger, signal } = context;
  let isClean = true;
  for (const leftover of store.view((tx) => leftoversOf(tx, volume))) {
    const isRemoved = await remove(context, volume, leftover).catch((error) => {
      signal.throwIfAborted();
      const details = { volume, ...leftover, err: errorMessage(error) };
      logger.warn(details, 'failed to remove a standby copy or its snapshot');
      return false;
    });
    isClean &&= isRemoved;
  }
  return isClean;
}

async function remove(context: JobContext, volume: string, leftover: Leftover): Promise<boolean> {
  const { nodeId, what } = leftover;
  if (what === 'snapshot')
    await callCopier(context, (copier, signal) =>
      copier.discardSnapshots({ nodeId, volumes: [volume] }, signal),
    );
  else if (!(await discardCopy(context, nodeId, volume))) return false;
  await context.store.update((tx) => forget(tx, volume, leftover));
  return true;
}

/** Returns false if the node's standby copy has to stay. */
export async function discardCopy(
  context: JobContext,
  nodeId: string,
  volume: string,
): Promise<boolean> {
  const stored = (await listAfterKeeping(context, nodeId, [volume])).get(volume);
  // Unlike a view, an update fails on a former leader.
  const reason: DiscardReason | undefined = stored
    ? await context.store.update((tx) => reasonToDiscard(tx, nodeId, stored))
    : { kind: 'incomplete' };
  if (!reason) return false;
  await callCopier(context, (copier, signal) => copier.discard({ nodeId, volume, reason }, signal));
  return true;
}

/** A complete copy goes only if a user gave it up, or the home is healthy and a newer copy exists. */
function reasonToDiscard(
  tx: ReadTx,
  nodeId: string,
  stored: StoredStandby,
): DiscardReason | undefined {
  if (mustKeep(tx, nodeId, stored)) return undefined;
  const { placements = [], copy } = standbyOf(tx, stored.volume) ?? {};
  if (placements.some((one) => one.nodeId === nodeId && one.isReleased))
    return { kind: 'released', snapshotId: stored.snapshotId };
  const { state, claim } = homeOf(tx, stored.volume);
  const stamp = claim && stampOf(claim);
  if (state !== 'healthy' || !stamp || isGroupLost(tx, stored.volume) || !succeeds(claim, stored))
    return undefined;
  if (nodeId !== claim.nodeId && takenAtMs(copy) <= stored.takenAtMs) return undefined;
  return {
    kind: 'superseded',
    successor: { ...dataVersionOf(stamp), mayShrink: mayShrink(tx, stored.volume) },
  };
}

function forget(tx: WriteTx, volume: string, { nodeId, what }: Leftover): void {
  const snapshotNodeIds = standbyOf(tx, volume)?.snapshotNodeIds.filter((id) => id !== nodeId);
  if (what === 'standby') removePlacement(tx, volume, nodeId);
  else if (snapshotNodeIds) updateStandby(tx, volume, { snapshotNodeIds });
}
