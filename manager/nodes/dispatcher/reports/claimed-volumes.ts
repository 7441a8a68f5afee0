import { isBindName } from '../../../../common/data/volume-stamp.ts';
import type { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { volumeNames } from '../../../model/volumes/holds.ts';
import { firstTask, stableName, volumeMounts } from '../../../model/volumes/local-volumes.ts';
import { isActive } from '../../../model/volumes/moves.ts';
import { isUnfinishedRestore } from '../../../model/volumes/restores.ts';
import type { ReadTx } from '../../../store/types.ts';

/** A node's volumes that a service has used or is going to, that have a backup policy, or that are being moved or restored. */
export function claimedVolumes(tx: ReadTx, nodeId: string): string[] {
  const wanted = wantedNames(tx, nodeId);
  const isSpared = (claim: VolumeClaim) => {
    const { owners, formerOwners, volume, stamp, desiredStamp } = claim;
    if (owners.length > 0 || desiredStamp) return true;
    const hasPolicy = tx.get('protection', volume)?.assigned !== undefined;
    if (stamp?.state !== State.MOVED)
      return formerOwners.length > 0 || wanted.has(volume) || hasPolicy;
    // The current copy may have lost its files. Only `volume kept` checks that.
    return !claim.isReleased;
  };
  const spared = tx.find('claim', { nodeId }).filter(isSpared);
  const moves = tx.find('move', { nodeId }).filter(isActive);
  const restores = [...tx.all('backupRun')].filter(
    (run) => isUnfinishedRestore(run) && run.nodeId === nodeId,
  );
  return [
    ...restores.flatMap(({ volumes }) => volumes.map(({ name }) => name)),
    ...spared.map(({ volume }) => volume).filter((name) => !isBindName(name)),
    ...moves.flatMap(({ volumes }) => volumes),
  ];
}

/** The tasks add the names that depend on a slot or the node. */
function wantedNames(tx: ReadTx, nodeId: string): Set<string | undefined> {
  const ofServices = Array.from(tx.all('service'), firstTask).flatMap((task) =>
    volumeMounts(task.spec).map((mount) => stableName(mount, task)),
  );
  const tasks = [...tx.find('task', { nodeId: '' }), ...tx.find('task', { nodeId })];
  return new Set([...ofServices, ...tasks.flatMap((task) => volumeNames(tx, task, nodeId))]);
}
