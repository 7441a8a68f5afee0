// Corrects the store from the nodes' disks, after a failover, a restored store or a node that joined again.

import type { StandbyCopy } from '../../../proto/gen/swarm/protection.ts';
import { stampOf } from '../../model/volumes/copy-state.ts';
import { standbyOf, updateStandby } from '../../model/volumes/standby.ts';
import { hasReported, homeOf } from '../../model/volumes/standby-home.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { type JobContext, listStandbys } from './components.ts';
import { isGroupLost } from './group.ts';
import { addPlacement, copyFrom, takenAtMs } from './status.ts';

/** Records which of the known volumes have a standby copy on the node. */
export async function takeInventory(context: JobContext, nodeId: string): Promise<void> {
  const stored = await listStandbys(context, nodeId);
  await context.store.batch(stored.values(), (tx, { volume, dataId }) => {
    const isNew = standbyOf(tx, volume)?.placements.every((one) => one.nodeId !== nodeId);
    if (isNew) addPlacement(tx, volume, nodeId, dataId);
  });
}

/** Changes when another survey may have another result. */
export function surveyKey(tx: ReadTx, volume: string): string {
  const { promotion, copy } = standbyOf(tx, volume) ?? {};
  return [promotion?.id, copy?.nodeId, ...reachablePlacements(tx, volume)].join();
}

/** For a volume whose home is lost: finds the newest copy that a promotion could use. */
export async function survey(context: JobContext, volume: string): Promise<void> {
  const asked = context.store.view((tx) => reachablePlacements(tx, volume));
  const found: StandbyCopy[] = [];
  for (const nodeId of asked) {
    const stored = (await listStandbys(context, nodeId)).get(volume);
    if (stored) found.push(copyFrom(nodeId, stored));
  }
  await context.store.update((tx) => recordNewest(tx, volume, asked, found));
}

function recordNewest(
  tx: WriteTx,
  volume: string,
  asked: readonly string[],
  found: readonly StandbyCopy[],
): void {
  const { claim } = homeOf(tx, volume);
  const status = standbyOf(tx, volume);
  if (!status || !isGroupLost(tx, volume)) return;
  const known = status.copy;
  const dataId = known?.dataId ?? (claim && stampOf(claim)?.id);
  const all = known && !asked.includes(known.nodeId) ? [...found, known] : found;
  const [copy] = all.toSorted(
    (a, b) =>
      Number(b.dataId === dataId) - Number(a.dataId === dataId) ||
      b.generation - a.generation ||
      takenAtMs(b) - takenAtMs(a),
  );
  if (copy?.nodeId !== known?.nodeId || copy?.snapshotId !== known?.snapshotId)
    updateStandby(tx, volume, { copy });
}

function reachablePlacements(tx: ReadTx, volume: string): string[] {
  return (standbyOf(tx, volume)?.placements ?? [])
    .filter(
      ({ nodeId, isReleased, mustKeep }) => !isReleased && !mustKeep && hasReported(tx, nodeId),
    )
    .map(({ nodeId }) => nodeId);
}
