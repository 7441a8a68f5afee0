import {
  completedSlots,
  isCompletedTask,
  isRunnable,
  type ReadTx,
  stableVersionOf,
} from '../../../../manager/index.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import type { ServiceCounts } from '../../convert/services/service.ts';

/**
 * How many tasks of a service run, should run, and are complete. A task that is to be stopped does
 * not count as running, although it may still be. Of a job, only the tasks of the
 * current iteration count. A canary's tasks are extra.
 */
export function countTasks(tx: ReadTx, service: Service): ServiceCounts {
  const iteration = service.jobStatus?.jobIteration?.index;
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter((task) => iteration === undefined || task.jobIteration?.index === iteration);
  const wanted = tasks.filter((task) => isRunnable(task) && !task.canary);
  return {
    RunningTasks: wanted.filter(isIn(TaskState.RUNNING)).length,
    DesiredTasks: service.stopped ? 0 : desired(stableVersionOf(service), tasks, wanted),
    CompletedTasks:
      iteration === undefined
        ? completedSlots(service, tasks)
        : tasks.filter(isCompletedTask).length,
  };
}

/**
 * Global services are as large as the nodes they suit, which their tasks tell. Of a global job only
 * the nodes where it is not complete are desired, failed ones included: clients add the two.
 */
function desired({ spec }: Service, tasks: readonly Task[], wanted: readonly Task[]): number {
  const mode = spec?.mode;
  if (mode?.$case === 'replicated') return mode.replicated.replicas;
  if (mode?.$case === 'replicatedJob') return mode.replicatedJob.maxConcurrent;
  if (mode?.$case !== 'globalJob') return wanted.length;
  const nodes = (some: readonly Task[]) => new Set(some.map(({ nodeId }) => nodeId)).size;
  return nodes(tasks) - nodes(tasks.filter(isCompletedTask));
}

function isIn(state: TaskState): (task: Task) => boolean {
  return ({ status }) => status?.state === state;
}
