import { SwarmError } from '../../../../../common/base/errors.ts';
import { VolumeMove_Phase as Phase } from '../../../../../proto/gen/swarm/objects.ts';
import { byLastWrite } from '../../../../model/meta.ts';
import { resolveLiveNode } from '../../../../model/resolve.ts';
import { claimId } from '../../../../model/volumes/claims.ts';
import { standbyOf } from '../../../../model/volumes/copies/standby.ts';
import { copyState } from '../../../../model/volumes/copy-state.ts';
import { isActive } from '../../../../model/volumes/moves.ts';
import { resolveClaim, separatorOf } from '../../../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../../../store/types.ts';
import type { Copy } from '../../../holds/holds.ts';

/**
 * Where the volume `NAME` or `NODE/NAME` is now, for a move to `toNodeId`. A request that is repeated
 * after its move resolves to the target, although the source still has a copy.
 */
export function resolveMoveSource(tx: ReadTx, reference: string, toNodeId: string): Copy {
  const slash = separatorOf(reference);
  const volume = reference.slice(slash + 1);
  const moves = tx.find('move', { volume }).toSorted(byLastWrite);
  const last = moves.findLast(({ phase }) => phase === Phase.COMPLETED);
  const isHome = (nodeId: string) => {
    const claim = tx.get('claim', claimId(nodeId, volume));
    if (claim?.owners.length) return true;
    return Boolean(claim?.stamp && !claim.isReleased && copyState(claim) === 'current');
  };
  if (slash >= 0) {
    const { id } = resolveLiveNode(tx, reference.slice(0, slash));
    const hasMoved = last?.fromNodeId === id && last.toNodeId === toNodeId && !isHome(id);
    return { volume, nodeId: hasMoved && isHome(toNodeId) ? toNodeId : id };
  }
  const active = moves.find((move) => isActive(move) && move.toNodeId === toNodeId);
  if (active) return { volume, nodeId: active.fromNodeId };
  if (tx.find('claim', { volume }).some(({ nodeId }) => isHome(nodeId))) {
    return resolveClaim(tx, volume);
  }
  throw new SwarmError('SWM_NOT_FOUND', `no service has a claim on volume ${volume}`, {
    hint: 'Name it as NODE/NAME: "swarmctl volume ls --cluster" lists the volumes.',
  });
}

/** The target of a move that names none: that of the running move, or else the standby copy's node. */
export function defaultMoveTarget(tx: ReadTx, reference: string): string {
  const volume = reference.slice(separatorOf(reference) + 1);
  const nodeId =
    tx.find('move', { volume }).find(isActive)?.toNodeId ?? standbyOf(tx, volume)?.copy?.nodeId;
  if (nodeId) return nodeId;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    'a volume without a standby copy requires a target node',
    {
      hint: 'Specify it with --to NODE.',
    },
  );
}
