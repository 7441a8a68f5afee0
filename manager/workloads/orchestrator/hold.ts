import type { Steps } from '../../../common/async/time-slices.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { isJob } from '../../model/specs/modes.ts';
import { mayBeRunning } from '../../model/tasks/tasks.ts';
import type { Plan } from './plan.ts';
import { restartPlacement } from './restart.ts';
import type { StartTimes } from './start-times.ts';

/**
 * Stops the tasks whose volume is held or stale, and gives each a successor that waits for the
 * data. This is not a restart, so the restart policy does not apply. Jobs run to their
 * end, since a second run may do harm.
 */
export function* holdTasks(plan: Plan, starts: StartTimes): Steps {
  const { isHeld, now } = plan.view;
  if (!isHeld || isJob(plan.service)) return;
  for (const key of plan.slots.keys()) {
    for (const task of plan.runnable(key)) {
      if (!mayBeRunning(task) || !isHeld(task)) continue;
      // The successor comes first: a failover between the two writes must not leave the slot empty.
      if (plan.runnable(key).every(({ id, prepared }) => id === task.id || prepared)) {
        starts.set(plan.create(restartPlacement(plan, task), TaskState.READY).id, now);
      }
      plan.desire(task, TaskState.SHUTDOWN);
    }
    yield;
  }
}
