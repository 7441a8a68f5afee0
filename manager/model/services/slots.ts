import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Rollout_State as RolloutState } from '../../../proto/gen/swarm/releases.ts';
import type { ReadTx } from '../../store/types.ts';
import { rolloutOf } from '../releases/facts.ts';
import { isGlobal } from '../specs/modes.ts';
import { isRunnable, occupies } from '../tasks/tasks.ts';

/** A task that a drain or a rebalance is moving, and its replacement. */
export interface Move {
  readonly old: Task;
  readonly next: Task;
}

/** The move in flight among the runnable tasks of a slot. */
export function moveIn(runnable: readonly Task[]): Move | undefined {
  for (const next of runnable) {
    const old = next.replaces && runnable.find(({ id }) => id === next.replaces);
    if (old) return { old, next };
  }
  return undefined;
}

/** What makes two tasks successors of one another: a slot number, or the node of a global service. */
export function slotKey(service: Service, task: Pick<Task, 'slot' | 'nodeId'>): string {
  return isGlobal(service) ? task.nodeId : `${task.slot}`;
}

/** The other tasks of the slot. Those of a global service all have slot 0, and share their node. */
export function siblingsOf(tx: ReadTx, { id, serviceId, slot, nodeId }: Task): Task[] {
  return tx
    .find('task', slot === 0 ? { nodeId } : { slot: { serviceId, slot } })
    .filter((other) => other.serviceId === serviceId && other.id !== id);
}

/** A prepared task and its predecessor never run at the same time, so each may use the other's place. */
export function maySharePlace(tx: ReadTx, task: Task): boolean {
  if (task.prepared) return true;
  const service = tx.get('service', task.serviceId);
  if (!service || !rolloutOf(service) || service.specVersion?.index === task.specVersion?.index)
    return false;
  return siblingsOf(tx, task).some((other) => other.prepared && isRunnable(other));
}

export function placeSharedWith(tx: ReadTx, task: Task): Task | undefined {
  if (!maySharePlace(tx, task)) return undefined;
  return siblingsOf(tx, task).find((other) => occupies(other) && (task.prepared || other.prepared));
}

/** The task has an earlier spec, and an update has not reached its slot yet or has failed there. */
export function awaitsUpdate(service: Service, task: Task, slot: () => readonly Task[]): boolean {
  const isCurrent = ({ specVersion }: Task) => specVersion?.index === service.specVersion?.index;
  if (isCurrent(task)) return false;
  const { state = RolloutState.DONE, keptTasks } = rolloutOf(service) ?? {};
  return state !== RolloutState.DONE || Boolean(keptTasks) || slot().some(isCurrent);
}
