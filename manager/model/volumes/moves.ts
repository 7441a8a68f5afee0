import type { VolumeMovePhase } from '../../../common/api/data/volume-move.ts';
import { VolumeMove_Phase as Phase, type VolumeMove } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';

/** The `progress.pass` of a move from the start of its final pass on. The others count from 1. */
export const FINAL_PASS = 0;

export function isActive({ phase }: VolumeMove): boolean {
  return phase < Phase.COMPLETED;
}

/** The phase as the API and events name it: `copying`. */
export function phaseName({ phase }: VolumeMove): VolumeMovePhase {
  return Phase[phase].toLowerCase() as VolumeMovePhase;
}

/** The id of the transfer of one of a move's volumes. */
export function transferId({ id, volumes }: VolumeMove, volume: string): string {
  return `${id}-${volumes.indexOf(volume)}`;
}

export function moveOfTransfer(
  tx: ReadTx,
  volume: string,
  transfer: string,
): VolumeMove | undefined {
  return tx.find('move', { volume }).find((move) => transferId(move, volume) === transfer);
}
