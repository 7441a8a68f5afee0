import { isDeepStrictEqual } from 'node:util';
import { transfersOf } from '../../../manager/data/operations/sources/move/source.ts';
import { claimId } from '../../../manager/model/volumes/claims.ts';
import { isActive, phaseName } from '../../../manager/model/volumes/moves.ts';
import type { ReadTx, StoreChange } from '../../../manager/store/types.ts';
import { VolumeMove_Phase as Phase, type VolumeMove } from '../../../proto/gen/swarm/objects.ts';
import { isMoving } from '../../../worker/engine/volume/stamp-rules.ts';
import type { SimTransfers } from '../cluster/sim-transfers.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { Violation } from '../world/world.ts';

interface Disks {
  readonly workers: readonly SimWorker[];
  readonly transfers: SimTransfers;
}

/** When a move completes, the source owns nothing any more, and the target has all of its writes. */
export function assertMoves(tx: ReadTx, changes: readonly StoreChange[], disks: Disks): void {
  for (const change of changes) {
    if (change.kind !== 'move' || change.type !== 'update') continue;
    const { object: move, old } = change;
    if (move.phase < old.phase || (!isActive(old) && move.phase !== old.phase)) {
      throw new Violation(`move ${move.id} went from ${phaseName(old)} to ${phaseName(move)}`);
    }
    if (move.phase === Phase.COMPLETED && isActive(old)) assertComplete(tx, move, disks);
  }
}

function assertComplete(tx: ReadTx, move: VolumeMove, disks: Disks): void {
  const on = (nodeId: string) =>
    disks.workers.find(({ name }) => name === nodeId)?.engine.volumes.contents;
  for (const transfer of transfersOf(move)) {
    const { volume } = transfer;
    if (!disks.transfers.isInstalled(transfer))
      throw new Violation(`${volume} has moved without being installed`);
    if (tx.get('claim', claimId(move.fromNodeId, volume))?.owners.length) {
      throw new Violation(`${volume} has moved, and still has owners on ${move.fromNodeId}`);
    }
    const [sent, received] = [on(move.fromNodeId)?.get(volume), on(move.toNodeId)?.get(volume)];
    // A user may have removed either copy.
    if (!sent || !received || isDeepStrictEqual(sent, received)) continue;
    throw new Violation(`${volume} has [${sent}] on its source, but moved with [${received}]`);
  }
}

/** What moves have left behind, for people; '' if nothing. A lost node is never cleaned up. */
export function unfinishedMoves(
  tx: ReadTx,
  { transfers, workers }: Disks,
  lost: readonly string[],
): string {
  const isReachable = ({ toNodeId }: { readonly toNodeId: string }) => !lost.includes(toNodeId);
  const moves = [...tx.all('move')].filter(
    (move) => isActive(move) || (move.needsCleanup && isReachable(move)),
  );
  const holds = [...tx.all('hold')].filter(({ nodeId }) => !lost.includes(nodeId));
  const copies = transfers.leftovers().filter(isReachable);
  // No user settles these, and no task need be waiting for them.
  const unsettled = workers
    .filter(({ name }) => !lost.includes(name))
    .flatMap(({ name, engine }) =>
      engine.volumes.disk.stamps
        .inventory()
        .filter(({ stamp }) => isMoving(stamp))
        .map((volume) => claimId(name, volume.name)),
    );
  return [
    ...unsettled.map((id) => `${id} is still an end of a move`),
    ...moves.map((move) => `move ${move.id} is ${phaseName(move)}`),
    ...holds.map(({ id }) => `${id} is held`),
    ...copies.map(({ id, toNodeId }) => `${toNodeId} has a partial copy of ${id}`),
  ].join('; ');
}
