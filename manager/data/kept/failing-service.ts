import type { Task, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { isCompletedTask } from '../../model/services/completed.ts';
import { isOwnFailure } from '../../model/tasks/reason.ts';
import { isRunning, lifetime, stateSince } from '../../model/tasks/tasks.ts';
import { RECOVERING_MS } from '../../model/thresholds.ts';
import { tasksUsing } from '../../model/volumes/claims.ts';
import type { ReadTx } from '../../store/types.ts';

/** The name of a service that has not run steadily with the copy since its last failure. It may be stopped by now. */
export function failingService(tx: ReadTx, copy: VolumeClaim, now: number): string | undefined {
  const isConclusive = (task: Task): boolean =>
    isOwnFailure(task) ||
    isCompletedTask(task) ||
    (isRunning(task) ? now - stateSince(task) : lifetime(task)) > RECOVERING_MS;
  const tasks = tasksUsing(tx, copy)
    .filter(isConclusive)
    .sort((a, b) => stateSince(a) - stateSince(b));
  const newest = new Map(tasks.map((task) => [task.serviceId, task]));
  return [...newest.values()].find(isOwnFailure)?.serviceAnnotations?.name;
}
