// Data that was lost with the cluster from whose backup this one was recovered.

import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { copyState } from './copy-state.ts';
import { describeData } from './obstacles.ts';

/** A real node ID has no dash. */
const PREFIX = 'lost-';

/** Stands for a node of the lost cluster in volume records, where users see and type it. */
export function lostNodeId(name: string): string {
  return `${PREFIX}${name}`;
}

export function isLostData({ nodeId }: Pick<VolumeClaim, 'nodeId'>): boolean {
  return nodeId.startsWith(PREFIX);
}

/** The lost copies of a per-node volume that have been neither restored nor given up. */
export function awaitedCopies(tx: ReadTx, volume: string): VolumeClaim[] {
  return tx.find('claim', { volume }).filter(isAwaited);
}

export function isAwaited(claim: VolumeClaim): boolean {
  return claim.awaitedBy.length > 0 && !claim.isReleased && copyState(claim) !== 'stale';
}

/** `rival` names a copy in this cluster that the same slot has used. */
export function lostDataObstacle({ id, volume, stamp }: VolumeClaim, rival?: string): string {
  const problem = `${describeData(volume)} was lost with the former cluster`;
  const release = `"swarmctl volume release ${id}"`;
  if (rival)
    return `${problem}, but its tasks have used another copy: continue from it with "swarmctl volume adopt ${rival}"`;
  if (isBindName(volume)) return `${problem}: put its files in place, then run ${release}`;
  if (stamp?.origin?.hasOptions)
    return `${problem}: create it with its driver options, then run ${release}`;
  return `${problem}: restore it from a backup, or start empty with ${release}`;
}
