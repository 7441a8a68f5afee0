// Standby copies that become volumes, because their home may lack their writes.

import { standbyOf } from '../../model/volumes/copies/standby.ts';
import { homeOf, succeeds } from '../../model/volumes/copies/standby-home.ts';
import { stampOf } from '../../model/volumes/copy-state.ts';
import type { ReadTx } from '../../store/types.ts';
import { callCopier, type JobContext, listStandbys } from './components.ts';
import type { StoredStandby } from './copier.ts';
import { placementOf } from './status.ts';

export function mustKeep(tx: ReadTx, nodeId: string, stored: StoredStandby): boolean {
  const placement = placementOf(tx, stored.volume, nodeId);
  if (placement?.mustKeep) return true;
  const { state, claim } = homeOf(tx, stored.volume);
  if (placement?.isReleased || state !== 'healthy') return false;
  const { copy, replacementGeneration = 0 } = standbyOf(tx, stored.volume) ?? {};
  // Other or newer data can be offered for promotion, unless the home has its copy elsewhere.
  if (!succeeds(claim, stored)) return copy !== undefined && copy.nodeId !== nodeId;
  return stored.generation < Math.min(replacementGeneration, stampOf(claim)?.generation ?? 0);
}

/** Keeps those copies of `volumes` that must be kept, and returns the node's remaining copies. */
export async function listAfterKeeping(
  context: JobContext,
  nodeId: string,
  volumes: readonly string[],
): Promise<Map<string, StoredStandby>> {
  const stored = await listStandbys(context, nodeId);
  const due = context.store.view((tx) =>
    volumes.flatMap((name) => stored.get(name) ?? []).filter((one) => mustKeep(tx, nodeId, one)),
  );
  for (const { volume, snapshotId } of due)
    await callCopier(context, (copier, signal) =>
      copier.keep({ nodeId, volume, snapshotId }, signal),
    );
  // A late update may have replaced a snapshot, which the node then did not keep.
  return due.length > 0 ? listStandbys(context, nodeId) : stored;
}
