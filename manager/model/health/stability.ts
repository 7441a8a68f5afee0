import { groupBy } from '../../../common/base/group-by.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { isUpdating } from '../releases/facts.ts';
import { isCompletedTask, looksOneShot } from '../services/completed.ts';
import { slotKey } from '../services/slots.ts';
import { isOwnFailure, isStoppedByUser } from '../tasks/reason.ts';
import { isRunnable, lifetime, stateSince } from '../tasks/tasks.ts';
import { SHORT_RUN_MS, STABLE_MS, STABLE_WHEN_READY_MS } from '../thresholds.ts';

/** How long `tasks` must keep running before a command reports success. They include ended ones. */
export function stablePeriodMs(service: Service, tasks: readonly Task[]): number {
  // The orchestrator can still pause or roll back the update, which would contradict a success.
  if (isUpdating(service)) return STABLE_MS;
  const changedAt = service.meta?.updatedAt?.getTime() ?? 0;
  const isProven = (task: Task) =>
    hasHealthChecks(service) ||
    task.status?.container?.ready ||
    changedAt - stateSince(task) >= STABLE_MS;
  const isSafe = !tasks.some(isOwnFailure) && tasks.filter(isRunnable).every(isProven);
  return isSafe ? STABLE_WHEN_READY_MS : STABLE_MS;
}

/** How long to wait for one-shot tasks to end; 0 unless their predecessors did. `tasks` are oldest first. */
export function exitWaitMs(service: Service, tasks: readonly Task[]): number {
  if (!looksOneShot(service)) return 0;
  let longest = 0;
  for (const slot of groupBy(tasks, (task) => slotKey(service, task)).values()) {
    const previous = slot.at(-2);
    if (!previous || isStoppedByUser(previous)) continue;
    const ms = lifetime(previous);
    if (isCompletedTask(previous) || (isOwnFailure(previous) && ms <= SHORT_RUN_MS))
      longest = Math.max(longest, ms);
  }
  return 2 * Math.min(longest, SHORT_RUN_MS);
}

/** An agent reports such a task as running only when its checks have passed. */
export function hasHealthChecks({ spec }: Service): boolean {
  const tests = containersIn(spec?.task).map(({ healthcheck }) => healthcheck?.test[0] ?? 'NONE');
  return tests.length > 0 && !tests.includes('NONE');
}
