import type { NetworkAttachment, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { isAllocated, isOverlay } from '../networks/networks.ts';
import { reasonOf, subjectOf } from './reason.ts';
import { stateOf } from './tasks.ts';

export function lacksAddress({ addresses, network }: NetworkAttachment): boolean {
  return (
    addresses.length === 0 && network !== undefined && isOverlay(network) && isAllocated(network)
  );
}

/** A pending task that lost an address to another task, a service or a node. */
export function isPreempted(task: Task): boolean {
  return stateOf(task) === TaskState.PENDING && task.networks.some(lacksAddress);
}

/** The name of the full network on which the task itself lacks an address. */
export function exhaustedNetworkOf(task: Task): string | undefined {
  return (waitsForAddress(task) && subjectOf(task)) || undefined;
}

/** The task, or a node that would fit it, lacks an address. */
export function waitsForAddress(task: Task): boolean {
  return reasonOf(task) === TaskReason.NO_ADDRESS;
}

/** The other tasks of the slot that have had a node. */
export function predecessorsOf(tx: ReadTx, { id, nodeId, serviceId, slot }: Task): Task[] {
  if (!serviceId || (slot === 0 && !nodeId)) return [];
  return tx
    .find('task', slot === 0 ? { nodeId } : { slot: { serviceId, slot } })
    .filter((other) => other.id !== id && other.serviceId === serviceId)
    .filter((other) => other.nodeId !== '' && stateOf(other) > TaskState.PENDING);
}
