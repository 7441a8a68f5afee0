import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { servingOf } from '../../model/serving.ts';
import { isRunnable, isUnplaced } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

/** A service's tasks according to the store. */
export interface Replicas {
  /** By ID. */
  readonly serving: ReadonlyMap<string, Task>;
  /** Replicas that answer. A canary's tasks are not replicas. */
  readonly ready: number;
  /** Tasks that do not answer, other than the unschedulable ones. */
  readonly starting: number;
  /** The scheduler's reason, if a replica has no node. */
  readonly unschedulable: string | undefined;
}

export function surveyReplicas(tx: ReadTx, service: Service): Replicas {
  const serving = new Map(Array.from(servingOf(tx, service).tasks, (task) => [task.id, task]));
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter((task) => isRunnable(task) && !task.canary);
  const slots = new Set(tasks.filter(({ id }) => serving.has(id)).map(({ slot }) => slot));
  const waiting = tasks.filter(({ id }) => !serving.has(id));
  return {
    serving,
    ready: slots.size,
    starting: waiting.filter((task) => !isUnplaced(task)).length,
    unschedulable: waiting.find((task) => isUnplaced(task) && !slots.has(task.slot))?.status?.err,
  };
}
