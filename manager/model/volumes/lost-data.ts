// Data that was lost with the cluster from whose backup this one was recovered.

import { isBindName } from '../../../common/data/volume-stamp.ts';
import { advise } from '../../../common/remedies/advise.ts';
import { command } from '../../../common/remedies/commands.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { homeCopies } from './copies/snapshot-group.ts';
import { copyState } from './copy-state.ts';
import type { DataObstacle } from './obstacles.ts';
import { dataObstacle, describeData } from './obstacles.ts';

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
export function lostDataObstacle(
  tx: ReadTx,
  { id, volume, stamp, owners }: VolumeClaim,
  rival?: string,
): DataObstacle {
  const problem = `${describeData(volume)} was lost with the former cluster`;
  const release = command('release-volume', id);
  if (rival)
    return dataObstacle(
      `${problem}, but its tasks have used another copy`,
      advise`continue from it with ${command('adopt-copy', rival)}`,
    );
  if (isBindName(volume))
    return dataObstacle(problem, advise`put its files in place, then go on with ${release}`);
  if (stamp?.origin?.hasOptions)
    return dataObstacle(
      problem,
      advise`create it with its driver options, then go on with ${release}`,
    );
  // A restore replaces only the home, so it would roll back another slot and leave this one waiting.
  if (owners.length > 0 && !homeCopies(tx, volume).some((home) => home.id === id))
    return dataObstacle(
      `${problem}, and backups do not cover this task's separate copy`,
      advise`start empty with ${release}`,
    );
  return dataObstacle(problem, advise`restore it from a backup, or start empty with ${release}`);
}
