import { isVolumeName } from '../../../../../common/docker/volume-name.ts';
import { failedPrecondition, SwarmError } from '../../../../../common/errors.ts';
import { levelOf } from '../../../../../common/feature-level.ts';
import { ENGINE_LIMITS } from '../../../../../common/limits/engine.ts';
import { checkLimit } from '../../../../../common/limits/limit.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import { isBindName } from '../../../../../common/volume-stamp.ts';
import type { MoveVolumeRequest } from '../../../../../proto/gen/swarm/control.ts';
import type { Node, VolumeMove } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { isGlobal } from '../../../../model/modes.ts';
import { nodeName } from '../../../../model/node-name.ts';
import { isDown } from '../../../../model/nodes.ts';
import { isRunnable } from '../../../../model/tasks.ts';
import { claimId, ownerName } from '../../../../model/volumes/claims.ts';
import { copyState, hasStamps } from '../../../../model/volumes/copy-state.ts';
import { slotOf } from '../../../../model/volumes/holds.ts';
import { localVolumesOf } from '../../../../model/volumes/local-volumes.ts';
import { type SlotGroup, slotGroup, volumesOfSlot } from '../../../../model/volumes/slot-group.ts';
import { standbyOf } from '../../../../model/volumes/standby.ts';
import { requireNoTransfer } from '../../../../model/volumes/transfers.ts';
import { notFound } from '../../../../store/errors.ts';
import type { ReadTx } from '../../../../store/types.ts';
import {
  type Copy,
  copyName,
  heldError,
  holdOf,
  slotsUsing,
  tasksMounting,
} from '../../holds/holds.ts';
import { misfitOn } from './target-fit.ts';

/** The first feature level whose nodes can send and receive volumes. */
const TRANSFER_LEVEL = 2;

export const BIND_HINT =
  'Scale its service to 0, copy the files, run "swarmctl volume release", and constrain the service to the new node.';

/** Volumes that must move together, and the slots that use them. */
export type MoveGroup = SlotGroup;

type Ends = Pick<VolumeMove, 'toNodeId'> & { readonly fromNodeId?: string };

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

/** Throws unless the target can take the volumes and run their slots. */
export function checkTarget(tx: ReadTx, ends: Ends, { volumes, slots }: MoveGroup): void {
  const target = requireUp(tx, ends.toNodeId);
  const name = nodeName(tx, target.id);
  const availability = target.spec?.availability ?? Availability.ACTIVE;
  if (availability !== Availability.ACTIVE) {
    const state = availability === Availability.DRAIN ? 'drained' : 'paused';
    const hint = `Choose another node, or run: swarmctl node update --availability active ${name}`;
    throw failedPrecondition(`node ${name} is ${state} and accepts no tasks`, hint);
  }
  for (const volume of volumes) {
    // A move would start from that copy's files, and consume it.
    if (standbyOf(tx, volume)?.placements.some((one) => one.nodeId === target.id && one.mustKeep)) {
      const message = `node ${name} has yet to keep its old standby copy of ${volume} as a volume`;
      throw failedPrecondition(message, 'Try again in a minute, or choose another node.');
    }
    const copy = { volume, nodeId: target.id };
    const [user] = [...slotsUsing(tx, copy), ...tasksMounting(tx, copy).map(slotOf)];
    if (!user) continue;
    const message = `node ${name} has its own volume ${volume}, which belongs to ${ownerName(user)}`;
    throw failedPrecondition(message, 'Choose another node.');
  }
  const misfit = misfitOn(tx, target, { ...ends, slots });
  if (misfit) throw failedPrecondition(misfit, 'Choose another node, or update the service.');
}

/** Throws unless the node exists, is not down and has the feature level for volume transfers. */
export function requireUp(tx: ReadTx, nodeId: string): Node {
  const node = tx.get('node', nodeId);
  if (!node) throw notFound('node', nodeId);
  const name = nodeName(tx, nodeId);
  if (isDown(node)) throw failedPrecondition(`node ${name} is down`);
  // Its feature level is unknown, so a move would not use its stamps.
  if (!node.description)
    throw failedPrecondition(`node ${name} has not registered yet`, 'Wait for the node.');
  const level = levelOf(node.description) ?? TRANSFER_LEVEL;
  if (level >= TRANSFER_LEVEL) return node;
  const message = `node ${name} has feature level ${level}, and volume transfers require level ${TRANSFER_LEVEL}`;
  throw failedPrecondition(message, 'Upgrade swarmd on that node.');
}

/** Throws SWM_CONFLICT while a copy is part of a move, a restore or a promotion, or has a leased hold. */
export function requireIdle(tx: ReadTx, copy: Copy): void {
  requireNoTransferOrHold(tx, copy);
  // A hold would stop the service, and then wait for a command that may be an open shell.
  const task = tasksMounting(tx, copy).find((one) => one.oneOff && isRunnable(one));
  if (!task) return;
  const job = slotOf(task).service;
  const hint = `Wait for its command, or run: swarmctl service rm ${job}`;
  throw new SwarmError(
    'SWM_CONFLICT',
    `volume ${copy.volume} is in use by the one-off job ${job}`,
    { hint },
  );
}

export function requireNoTransferOrHold(tx: ReadTx, copy: Copy): void {
  requireNoTransfer(tx, copy);
  const hold = holdOf(tx, copy);
  if (hold?.isLeased) throw heldError(tx, hold);
}

function requireCurrent(tx: ReadTx, { volume, fromNodeId, toNodeId }: MoveVolumeRequest): void {
  const claim = tx.get('claim', claimId(fromNodeId, volume));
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
