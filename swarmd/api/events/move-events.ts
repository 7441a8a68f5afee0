import { phaseName, type StoreChange } from '../../../manager/index.ts';
import type { ApiEvent } from './event-hub.ts';

/** A `move` event for each volume of a move that enters a phase. */
export function moveEvents(change: StoreChange & { kind: 'move' }, now: number): ApiEvent[] {
  const move = change.object;
  if (change.type === 'remove' || (change.type === 'update' && change.old.phase === move.phase)) {
    return [];
  }
  return move.volumes.map((name) => ({
    type: 'volume',
    action: 'move',
    id: name,
    attributes: {
      name,
      phase: phaseName(move),
      'move.id': move.id,
      'node.from': move.fromNodeId,
      'node.to': move.toNodeId,
      ...(move.error ? { error: move.error } : {}),
    },
    scope: 'swarm',
    timeMs: move.meta?.updatedAt?.getTime() ?? now,
  }));
}
