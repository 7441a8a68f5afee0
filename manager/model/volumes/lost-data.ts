// Data that was lost with the cluster from whose backup this one was recovered.

import { isBindName } from '../../../common/volume-stamp.ts';
import { type BackupRun, BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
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

export function isRecovering({ isRecovery, phase }: BackupRun): boolean {
  return isRecovery && ![Phase.COMPLETED, Phase.FAILED, Phase.CANCELLED].includes(phase);
}

/** Why no task may mount one of these volumes yet, whatever its policy, as "problem: remedy". */
export function recoveryObstacle(tx: ReadTx, names: () => readonly string[]): string | undefined {
  const [cluster] = tx.all('cluster');
  if (!cluster?.ancestors.length) return undefined;
  const wanted = names();
  for (const run of tx.all('backupRun')) {
    const volume = isRecovering(run) && run.volumes.find(({ name }) => wanted.includes(name));
    if (!volume) continue;
    const state = run.error ? `is not restored yet (${run.error})` : 'is being restored';
    return `volume ${volume.name} ${state}: follow the recovery with "swarmctl backup recover --resume"`;
  }
  return undefined;
}

export function lostDataObstacle({ id, volume, stamp }: VolumeClaim): string {
  const problem = `${describeData(volume)} was lost with the former cluster`;
  const release = `"swarmctl volume release ${id}"`;
  if (isBindName(volume)) return `${problem}: put its files in place, then run ${release}`;
  if (stamp?.origin?.hasOptions)
    return `${problem}: create it with its driver options, then run ${release}`;
  return `${problem}: restore it from a backup, or start empty with ${release}`;
}
