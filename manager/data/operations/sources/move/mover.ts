import { Semaphore } from '../../../../../common/async/semaphore.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import {
  VolumeMove_Phase as Phase,
  type VolumeMove,
} from '../../../../../proto/gen/swarm/objects.ts';
import { keysFor } from '../../../../controller/controller.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import { isActive, phaseName } from '../../../../model/volumes/moves.ts';
import { nodeDown } from '../../../node-calls.ts';
import { Session } from '../../../session.ts';
import type { StoredOperations } from '../../controller.ts';
import { OperationController } from '../../controller.ts';
import type { MoveComponents } from './source.ts';
import { MoveSource, transfersOf } from './source.ts';
import { finishCleanup } from './steps.ts';

export class VolumeMover extends OperationController<VolumeMove> {
  constructor(components: MoveComponents) {
    super(components, storedMoves(components));
  }
}

function storedMoves(components: MoveComponents): StoredOperations<VolumeMove> {
  const { logger, volumeCopier } = components;
  const { max } = VOLUME_MOVE_LIMITS.copying;
  const queues = { checking: new Semaphore(max), copying: new Semaphore(max) };
  return {
    name: 'volume-moves',
    find: (tx, id) => tx.get('move', id),
    isActive,
    update: (tx, move, change) => tx.update('move', { ...move, ...change }),
    initialKeys: (tx) => keysFor('move', tx.all('move')),
    keysOf(change) {
      if (change.kind !== 'move') return [];
      const move = change.object;
      if (change.type === 'update' && change.old.phase === move.phase) return [];
      const details = { move: move.id, volumes: move.volumes, err: move.error || undefined };
      if (change.type !== 'remove') logger.info(details, `volume move: ${phaseName(move)}`);
      return keysFor('move', [move]);
    },
    assess(tx, { phase, fromNodeId, toNodeId }) {
      // After the final pass the move no longer needs its source.
      const needed = phase === Phase.INSTALLING ? [toNodeId] : [toNodeId, fromNodeId];
      const lost = needed.find((id) => isDown(tx.get('node', id)));
      return lost ? nodeDown(tx, lost) : 'run';
    },
    open: (init) => new MoveSource(new Session(components, init), queues),
    leftovers: {
      nodeIds: ({ needsCleanup, toNodeId }) => (needsCleanup ? [toNodeId] : []),
      discards: (move) =>
        volumeCopier &&
        transfersOf(move).map((transfer) => (signal) => volumeCopier.discard(transfer, signal)),
      forget: finishCleanup,
    },
  };
}
