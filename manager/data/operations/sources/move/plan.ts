import { failedPrecondition, SwarmError } from '../../../../../common/base/errors.ts';
import { isBindName } from '../../../../../common/data/volume-stamp.ts';
import { isVolumeName } from '../../../../../common/docker/containers/volume-name.ts';
import { ENGINE_LIMITS } from '../../../../../common/limits/engine.ts';
import { checkLimit } from '../../../../../common/limits/limit.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import type { MoveVolumeRequest } from '../../../../../proto/gen/swarm/control.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { isGlobal } from '../../../../model/specs/modes.ts';
import { claimId } from '../../../../model/volumes/claims.ts';
import { copyState, hasStamps, isRewound } from '../../../../model/volumes/copy-state.ts';
import { slotOf } from '../../../../model/volumes/holds.ts';
import { localVolumesOf } from '../../../../model/volumes/local-volumes.ts';
import { unusableCopy } from '../../../../model/volumes/obstacles.ts';
import { type SlotGroup, slotGroup, volumesOfSlot } from '../../../../model/volumes/slot-group.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { requireIdle, requireUp } from '../../../holds/checks.ts';
import { type Copy, copyName, slotsUsing, tasksMounting } from '../../../holds/holds.ts';
import { checkTarget } from '../../../target-fit.ts';

export const BIND_HINT =
  'Scale its service to 0, copy the files, run "swarmctl volume release", and constrain the service to the new node.';

/** Volumes that must move together, and the slots that use them. */
export type MoveGroup = SlotGroup;

/** What a new move would take along. Throws a SwarmError for the user if the store rules it out. */
export function planMove(tx: ReadTx, request: MoveVolumeRequest): MoveGroup {
  const { volume, fromNodeId, toNodeId } = request;
  if (isBindName(volume))
    throw failedPrecondition(`bind source ${volume} cannot be moved`, BIND_HINT);
  checkLimit(ENGINE_LIMITS.pathComponent, 'volume name', volume.length);
  if (!isVolumeName(volume)) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid volume name: ${JSON.stringify(volume)}`);
  }
  if (fromNodeId === toNodeId) {
    throw failedPrecondition(`volume ${volume} is already on ${nodeName(tx, toNodeId)}`);
  }
  for (const nodeId of [toNodeId, fromNodeId]) requireUp(tx, nodeId);
  const group = moveGroup(tx, fromNodeId, [volume]);
  for (const name of group.volumes) {
    for (const nodeId of [fromNodeId, toNodeId]) requireIdle(tx, { volume: name, nodeId });
    requireCurrent(tx, { ...request, volume: name });
  }
  checkTarget(tx, request, group);
  return group;
}

/** `wanted`, and transitively the other volumes of their slots, which would otherwise be left behind. */
export function moveGroup(tx: ReadTx, nodeId: string, wanted: readonly string[]): MoveGroup {
  let count = 0;
  const slotsOf = (volume: string) => {
    checkLimit(VOLUME_MOVE_LIMITS.volumes, `volume ${wanted[0]}`, ++count);
    requireMovable(tx, { volume, nodeId });
    return slotsUsing(tx, { volume, nodeId });
  };
  return slotGroup(wanted, slotsOf, (slot) => volumesOfSlot(tx, nodeId, slot));
}

function requireCurrent(tx: ReadTx, { volume, fromNodeId, toNodeId }: MoveVolumeRequest): void {
  const claim = tx.get('claim', claimId(fromNodeId, volume));
  if (claim && isRewound(claim)) throw failedPrecondition(unusableCopy(tx, claim, []).text);
  if (claim && ['stale', 'missing'].includes(copyState(claim))) {
    const hint = '"swarmctl volume ls --cluster" shows the current copy.';
    throw failedPrecondition(`volume ${copyName(tx, claim)} is ${copyState(claim)}`, hint);
  }
  if (claim?.stamp?.target && !hasStamps(tx, toNodeId)) {
    const message = `node ${nodeName(tx, toNodeId)} cannot keep the anonymous volumes of a stack`;
    throw failedPrecondition(message, 'Upgrade swarmd on that node.');
  }
}

/** Tasks that do not claim the volume would not follow it. */
function requireMovable(tx: ReadTx, copy: Copy): void {
  for (const task of tasksMounting(tx, copy)) {
    const service = tx.get('service', task.serviceId);
    if (!service || localVolumesOf(service, task).some(({ name }) => name === copy.volume))
      continue;
    const used = `volume ${copyName(tx, copy)} is used by`;
    const name = slotOf(task).service;
    if (isGlobal(service)) {
      throw failedPrecondition(
        `${used} the global service ${name}, which has a volume on each node`,
      );
    }
    throw failedPrecondition(
      `${used} service ${name}, whose tasks would not follow it: it is remote, is named after its node or task, or has the policy "any"`,
      'A remote volume needs no move. For a local one, set volume-label=swarm.volume.policy=pin on the mount.',
    );
  }
}
