import { SwarmError } from '../../../../../common/base/errors.ts';
import { newId } from '../../../../../common/base/ids.ts';
import type { Random } from '../../../../../common/base/random.ts';
import { checkLimit } from '../../../../../common/limits/limit.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import type {
  CancelVolumeMoveRequest,
  MoveVolumeRequest,
  VolumeMoveResponse,
} from '../../../../../proto/gen/swarm/control.ts';
import { VolumeMove_Phase as Phase, VolumeMove } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { admitFeatures } from '../../../../admission/feature-gate.ts';
import { type ControlContext, requireObject, writeObject } from '../../../../admission/write.ts';
import { byLastWrite } from '../../../../model/meta.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { hasStamps } from '../../../../model/volumes/copy-state.ts';
import { FINAL_PASS, isActive } from '../../../../model/volumes/moves.ts';
import type { WriteTx } from '../../../../store/types.ts';
import { planMove } from './plan.ts';
import { abandonMove } from './steps.ts';

/** Keeps a transaction within its limit of changes. */
const PRUNED_AT_ONCE = 50;

export async function moveVolume(
  context: ControlContext,
  request: MoveVolumeRequest,
): Promise<VolumeMoveResponse> {
  return {
    move: await writeObject(context, 'move', (tx) => beginMove(tx, context.random, request)),
  };
}

/** Stores a move for the leader to carry out, or returns the same one if it is under way. Throws as `planMove`. */
export function beginMove(tx: WriteTx, random: Random, request: MoveVolumeRequest): VolumeMove {
  const { volume, fromNodeId, toNodeId } = request;
  const same = tx
    .find('move', { volume })
    .find((move) => isActive(move) && move.fromNodeId === fromNodeId && move.toNodeId === toNodeId);
  if (same) return same;
  const { volumes } = planMove(tx, request);
  const all = [...tx.all('move')];
  const records = all.filter((move) => !isActive(move) && !move.needsCleanup).sort(byLastWrite);
  checkLimit(VOLUME_MOVE_LIMITS.unfinished, 'moves', all.length - records.length + 1);
  const isStamped = hasStamps(tx, fromNodeId) && hasStamps(tx, toNodeId);
  const move = VolumeMove.fromPartial({
    id: newId(random),
    volumes,
    fromNodeId,
    toNodeId,
    isStamped,
  });
  admitFeatures(tx, 'move', { before: undefined, after: move });

  const excess = records.length - VOLUME_MOVE_LIMITS.records.max;
  const obsolete = records.filter((old, at) =>
    mayHaveLeftSeal(old)
      ? at < excess && tx.get('node', old.fromNodeId)?.status?.state !== NodeState.DOWN
      : at < excess || (old.fromNodeId === fromNodeId && old.volumes[0] === volume),
  );
  for (const { id } of obsolete.slice(-PRUNED_AT_ONCE)) tx.remove('move', id);
  tx.create('move', move);
  return move;
}

/** The source may yet report itself outgoing, and then only this record proves that the move failed. */
function mayHaveLeftSeal({ phase, progress }: VolumeMove): boolean {
  return phase !== Phase.COMPLETED && progress?.pass === FINAL_PASS;
}

/** The volume stays on its source. Throws SWM_FAILED_PRECONDITION once the move has completed. */
export async function cancelVolumeMove(
  context: ControlContext,
  { moveId }: CancelVolumeMoveRequest,
): Promise<VolumeMoveResponse> {
  const cancel = (tx: WriteTx) => {
    const move = requireObject(tx, 'move', moveId);
    if (move.phase === Phase.COMPLETED) {
      const [volume] = move.volumes;
      const message = `volume ${volume} has already moved to ${nodeName(tx, move.toNodeId)}`;
      const hint = `To move it back: swarmctl volume move ${volume} --to ${nodeName(tx, move.fromNodeId)}`;
      throw new SwarmError('SWM_FAILED_PRECONDITION', message, { hint });
    }
    if (isActive(move)) abandonMove(tx, move, { phase: Phase.CANCELLED, error: '' });
    return requireObject(tx, 'move', moveId);
  };
  return { move: await writeObject(context, 'move', cancel) };
}
