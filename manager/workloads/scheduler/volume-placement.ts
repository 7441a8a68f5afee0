// What an assigned task tells its node, and its user, about its data.

import { LINEAGE_FEATURE_LEVEL } from '../../../common/data/lineage.ts';
import { WRITERS_FEATURE_LEVEL } from '../../../common/data/volume-policy.ts';
import { isBindName, STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import { type Service, type Task, VolumePlacement } from '../../../proto/gen/swarm/objects.ts';
import { VolumeUse } from '../../../proto/gen/swarm/volumes.ts';
import { raiseRequiredLevel, supportsLevel } from '../../model/nodes/cluster-level.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isGlobal, isJob } from '../../model/specs/modes.ts';
import { isConfirmed } from '../../model/volumes/claim-lifecycle.ts';
import { claimId } from '../../model/volumes/claims.ts';
import { copyState, hasStamps, stampOf } from '../../model/volumes/copy-state.ts';
import { ownerOf, slotVolumePolicy, slotVolumesOf } from '../../model/volumes/local-volumes.ts';
import { type LocatedVolume, locateVolumes } from '../../model/volumes/locate-volume.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import { coverUnlabelledCopies, permitsOf } from '../../model/volumes/permits.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';

/** For a task that is being assigned, before it claims its volumes. */
export function volumePlacement(tx: WriteTx, task: Task): VolumePlacement | undefined {
  const service = tx.get('service', task.serviceId);
  if (!service) return undefined;
  const { nodeId } = task;
  const located = locateVolumes(tx, task);
  const required = located.filter((one) => mustExist(one, nodeId)).map(({ volume }) => volume.name);
  const warnings = located.flatMap((one) => dataLeftBehind(tx, one, nodeId) ?? []);
  const volumes = isGlobal(service)
    ? slotVolumesOf(service, task).map(({ name, target }) =>
        VolumeUse.fromPartial({ name, target }),
      )
    : located.map((one) => volumeUse(tx, one, nodeId));
  // A job often borrows a database's image for its client, and would be pinned to an empty volume.
  const keepsImageVolumes =
    !isJob(parentOf(tx, service) ?? service) && slotVolumePolicy(service) !== 'any';
  const permits = permitsOf(tx, task);
  // A node takes a stack's task without an owner for one from before the upgrade.
  if ((volumes.length + permits.length > 0 || stackOf('task', task)) && hasStamps(tx, nodeId)) {
    raiseRequiredLevel(tx, STAMPS_FEATURE_LEVEL);
    return {
      required,
      warnings,
      owner: ownerOf(service, task),
      volumes,
      keepsImageVolumes,
      permits,
    };
  }
  coverUnlabelledCopies(tx, task);
  if (required.length + warnings.length === 0) return undefined;
  return VolumePlacement.fromPartial({ required, warnings });
}

/** The service of a one-off job. */
function parentOf(tx: ReadTx, { oneOff, stackStamp }: Service): Service | undefined {
  if (!oneOff || !stackStamp) return undefined;
  return tx.find('service', { name: stackStamp.preStartOf })[0];
}

function mustExist({ volume, location }: LocatedVolume, nodeId: string): boolean {
  if (volume.policy !== 'pin' || isBindName(volume.name)) return false;
  const claim = location.copies.find((copy) => copy.nodeId === nodeId);
  return Boolean(claim?.stamp ?? claim?.owners.some((owner) => isConfirmed(claim, owner)));
}

function volumeUse(tx: ReadTx, { volume, location }: LocatedVolume, nodeId: string): VolumeUse {
  const { name, target, policy, hasManyWriters } = volume;
  const isPinned = policy === 'pin';
  const claim = location.copies.find((copy) => copy.nodeId === nodeId);
  const stamp = isPinned && claim ? stampOf(claim) : undefined;
  return VolumeUse.fromPartial({
    name,
    target,
    isPinned,
    id: stamp?.id,
    generation: stamp?.generation,
    lineage: supportsLevel(tx, LINEAGE_FEATURE_LEVEL) ? stamp?.lineage : undefined,
    ...(hasManyWriters && supportsLevel(tx, WRITERS_FEATURE_LEVEL) && { hasManyWriters }),
  });
}

function dataLeftBehind(
  tx: ReadTx,
  { volume, location }: LocatedVolume,
  nodeId: string,
): string | undefined {
  const [first] = location.copies;
  if (!first) return undefined;
  const data = describeData(volume.name);
  const target = nodeName(tx, nodeId);
  const here = tx.get('claim', claimId(nodeId, volume.name));
  if (here && location.copies.some(({ id }) => id === here.id)) {
    const hasVanished = copyState(here) === 'missing';
    return hasVanished
      ? `starts with an empty ${data} on ${target}: its data has vanished`
      : undefined;
  }
  const found = here || isBindName(volume.name) ? 'a different copy of' : 'an empty';
  return `starts with ${found} ${data} on ${target}: its data is on ${nodeName(tx, first.nodeId)}`;
}
