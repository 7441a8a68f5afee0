// Corrects the store from the nodes' disks, after a failover, a restored store or a node that joined again.

import { dataVersionOf, isBehind } from '../../../common/data/lineage.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { StandbyCopy } from '../../../proto/gen/swarm/protection.ts';
import { DataVersion } from '../../../proto/gen/swarm/volumes.ts';
import { updateClaim } from '../../model/volumes/claims.ts';
import { countsSnapshots, storesLineage } from '../../model/volumes/copies/lineage.ts';
import { standbyOf, updateStandby } from '../../model/volumes/copies/standby.ts';
import { hasReported, homeOf } from '../../model/volumes/copies/standby-home.ts';
import { stampOf } from '../../model/volumes/copy-state.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { waitUntilReported } from '../holds/waits.ts';
import { callCopier, type JobContext, listStandbys } from './components.ts';
import type { StoredStandby } from './copier.ts';
import { isGroupLost } from './group.ts';
import { addPlacement, copyFrom, placementOf, takenAtMs } from './status.ts';

/** Records which of the known volumes have a standby copy on the node. */
export async function takeInventory(context: JobContext, nodeId: string): Promise<void> {
  const stored = await listStandbys(context, nodeId);
  await context.store.batch(stored.values(), (tx, found) => {
    const { volume, dataId } = found;
    const isNew = standbyOf(tx, volume)?.placements.every((one) => one.nodeId !== nodeId);
    if (isNew) addPlacement(tx, volume, nodeId, dataId);
    noteNewerCopy(tx, nodeId, found);
  });
}

/** Records a copy that the home does not descend from, so that `suspectHome` sees it. Returns whether it is one. */
export function noteNewerCopy(tx: WriteTx, nodeId: string, found: StoredStandby): boolean {
  const { claim } = homeOf(tx, found.volume);
  const stamp = claim && stampOf(claim);
  const placement = placementOf(tx, found.volume, nodeId);
  const { copy } = standbyOf(tx, found.volume) ?? {};
  if (!stamp || !placement || placement.isReleased || placement.mustKeep || !found.lineage)
    return false;
  if (!isBehind(dataVersionOf(stamp), found) || !storesLineage(tx)) return false;
  if (!copy || copy.nodeId === nodeId || isBehind(copy, found))
    updateStandby(tx, found.volume, { copy: copyFrom(tx, nodeId, found) });
  return true;
}

/** The home's record is behind its standby copy: its disk was rewound, or its report is late. */
export function suspectHome(tx: ReadTx, volume: string): VolumeClaim | undefined {
  const [{ state, claim }, copy] = [homeOf(tx, volume), standbyOf(tx, volume)?.copy];
  const stamp = state === 'healthy' && !claim.desiredStamp ? claim.stamp : undefined;
  return stamp &&
    copy?.lineage &&
    isBehind(dataVersionOf(stamp), copy) &&
    countsSnapshots(tx, claim?.nodeId ?? '')
    ? claim
    : undefined;
}

/** Asks the node, which tells the two apart. */
export async function checkHome(
  context: JobContext,
  { id, volume, nodeId }: VolumeClaim,
): Promise<void> {
  const copy = context.store.view((tx) => standbyOf(tx, volume)?.copy);
  const actual = await callCopier(context, (copier, signal) =>
    copier.inspect(nodeId, volume, signal),
  );
  if (copy && actual && isBehind(actual, copy)) {
    const expected = DataVersion.fromPartial(copy);
    await context.store.update((tx) => updateClaim(tx, id, { expected }));
  } else await waitUntilReported(context, (tx) => !suspectHome(tx, volume), context.signal);
}

/** Changes when another survey may have another result. */
export function surveyKey(tx: ReadTx, volume: string): string {
  const { promotion, copy } = standbyOf(tx, volume) ?? {};
  return [promotion?.id, copy?.nodeId, ...reachablePlacements(tx, volume)].join();
}

/** For a volume whose home is lost: finds the newest copy that a promotion could use. */
export async function survey(context: JobContext, volume: string): Promise<void> {
  const asked = context.store.view((tx) => reachablePlacements(tx, volume));
  const found: (readonly [string, StoredStandby])[] = [];
  for (const nodeId of asked) {
    const stored = (await listStandbys(context, nodeId)).get(volume);
    if (stored) found.push([nodeId, stored]);
  }
  await context.store.update((tx) =>
    recordNewest(
      tx,
      volume,
      asked,
      found.map((one) => copyFrom(tx, ...one)),
    ),
  );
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
