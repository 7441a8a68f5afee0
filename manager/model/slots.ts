import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import { isGlobal } from './modes.ts';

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
