import type { Task } from '../../proto/gen/swarm/objects.ts';
import { byAge, endedByItself } from '../model/tasks.ts';
import type { ReadTx } from '../store/types.ts';
import { iterationOf } from './jobs.ts';

/** Whether a new task replaces one that exited or failed, rather than one that was stopped. */
export function isRestart(tx: ReadTx, task: Task): boolean {
  const { serviceId, slot, nodeId } = task;
  if (!serviceId) return false;
  // A global service's tasks are created with their node, and all have slot 0.
  const candidates = tx.find(
    'task',
    slot === 0 && nodeId ? { nodeId } : { slot: { serviceId, slot } },
  );
  const previous = candidates
    .filter((other) => other.serviceId === serviceId && other.id !== task.id)
    .filter((other) => iterationOf(other) === iterationOf(task))
    .sort(byAge)
    .at(-1);
  return previous !== undefined && endedByItself(previous);
}
