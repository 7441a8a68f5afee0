import { conflict } from '../../../common/base/errors.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { runningPromotion } from './copies/standby.ts';
import { isActive } from './moves.ts';
import { requireNoRestore } from './restores.ts';

/** Throws SWM_CONFLICT while a copy is part of a move, a restore or a promotion. */
export function requireNoTransfer(tx: ReadTx, copy: Pick<VolumeClaim, 'volume' | 'nodeId'>): void {
  const move = tx
    .find('move', { volume: copy.volume })
    .find((each) => isActive(each) && [each.fromNodeId, each.toNodeId].includes(copy.nodeId));
  if (move) {
    const [from, to] = [move.fromNodeId, move.toNodeId].map((id) => nodeName(tx, id));
    const message = `volume ${copy.volume} is being moved from ${from} to ${to}`;
    const hint = `Wait for the move, or run: swarmctl volume move --cancel ${from}/${copy.volume}`;
    throw conflict(message, hint);
  }
  requireNoRestore(tx, copy.volume);
  if (runningPromotion(tx.get('protection', copy.volume))) {
    const hint = `Wait for that, or run: swarmctl volume promote --cancel ${copy.volume}`;
    throw conflict(`volume ${copy.volume} is being promoted`, hint);
  }
}
