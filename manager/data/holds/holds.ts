import { SwarmError } from '../../../common/base/errors.ts';
import { type Task, VolumeHold, type VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { isRunnable, mayBeRunning } from '../../model/tasks/tasks.ts';
import { claimId, includesOwner } from '../../model/volumes/claims.ts';
import { slotOf, volumeNames } from '../../model/volumes/holds.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';

/** A volume on one node. */
export type Copy = Pick<VolumeHold, 'volume' | 'nodeId'>;

/** `data on node-1` */
export function copyName(tx: ReadTx, { volume, nodeId }: Copy): string {
  return `${volume} on ${nodeName(tx, nodeId)}`;
}

/** The tasks whose containers may be using a copy. */
export function tasksMounting(tx: ReadTx, { volume, nodeId }: Copy): Task[] {
  const tasks = tx.find('task', { nodeId });
  return tasks.filter((task) => mayBeRunning(task) && volumeNames(tx, task).includes(volume));
}

/** The slots that own a copy or run with it. A global service has no slots. */
export function slotsUsing(tx: ReadTx, copy: Copy): VolumeOwner[] {
  const slots = [...(tx.get('claim', claimId(copy.nodeId, copy.volume))?.owners ?? [])];
  for (const task of tasksMounting(tx, copy).filter(isRunnable)) {
    const service = tx.get('service', task.serviceId);
    if (service && !isGlobal(service) && !includesOwner(slots, slotOf(task)))
      slots.push(slotOf(task));
  }
  return slots;
}

export function holdOf(tx: ReadTx, { volume, nodeId }: Copy): VolumeHold | undefined {
  return tx.get('hold', claimId(nodeId, volume));
}

export function heldError(tx: ReadTx, hold: VolumeHold): SwarmError {
  return new SwarmError('SWM_CONFLICT', `volume ${copyName(tx, hold)} is held for ${hold.reason}`, {
    hint: 'Try again when that has finished.',
  });
}

/** Throws SWM_CONFLICT if the copy is held already. */
export function createHold(
  tx: WriteTx,
  init: Copy & Pick<VolumeHold, 'holder' | 'reason' | 'isLeased'>,
): VolumeHold {
  const held = holdOf(tx, init);
  if (held) throw heldError(tx, held);
  const id = claimId(init.nodeId, init.volume);
  const hold = VolumeHold.fromPartial({ ...init, id, slots: slotsUsing(tx, init) });
  tx.create('hold', hold);
  return hold;
}

/** Does nothing unless `holder` has the hold. */
export function releaseHold(tx: WriteTx, copy: Copy, holder: string): void {
  const hold = holdOf(tx, copy);
  if (hold?.holder === holder) tx.remove('hold', hold.id);
}
