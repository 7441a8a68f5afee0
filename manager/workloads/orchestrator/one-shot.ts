// Tells a one-shot service, whose tasks are meant to exit with 0, from a server that a release has broken.

import { isDeepStrictEqual } from 'node:util';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  RestartPolicy_RestartCondition as Condition,
  type TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { looksOneShot } from '../../model/services/completed.ts';
import { exposureOf } from '../../model/serving.ts';
import { hasSucceeded, isOwnFailure } from '../../model/tasks/reason.ts';
import { restartOf } from '../../model/tasks/restart-policy.ts';
import { endedByItself, isRunnable, lifetime, stateOf } from '../../model/tasks/tasks.ts';
import { RECOVERING_MS } from '../../model/thresholds.ts';
import type { Plan } from './plan.ts';

export function mayComplete(spec: TaskSpec | undefined): boolean {
  return restartOf(spec?.restart).condition !== Condition.ANY;
}

/** An exit with 0 is no failure if the restart policy accepts it and the task replaces no server. */
export function isCompletedOneShot(plan: Plan, key: string, task: Task): boolean {
  if (!hasSucceeded(task) || !mayComplete(task.spec)) return false;
  const slot = plan.slots.get(key) ?? [];
  const index = slot.findIndex(({ id }) => id === task.id);
  if (slot.slice(index + 1).some(isRunnable)) return false;
  if (looksOneShot(plan.service)) return true;
  const earlier = slot.slice(0, index).filter(hasStarted);
  const old = earlier.findLast(isRunnable) ?? earlier.at(-1);
  if (!old || endedByItself(old) || declaresOneShot(plan, old, task)) return true;
  return isInRestartLoop(
    old,
    earlier[earlier.indexOf(old) - 1],
    plan.createdAt(task) - plan.createdAt(old),
  );
}

/** Whether an old task that has ended leaves its slot to `successor`, instead of restarting beside it. */
export function yieldsToOneShot(task: Task, successor: Task): boolean {
  if (!mayComplete(successor.spec) || !isOwnFailure(task)) return false;
  return stateOf(task) === TaskState.COMPLETE || lifetime(task) < RECOVERING_MS;
}

function hasStarted(task: Task): boolean {
  return stateOf(task) >= TaskState.STARTING && task.nodeId !== '' && !task.status?.neverStarted;
}

/** The update allows the exit: of an unchanged container, or with `none` for a service without ports and routes. */
function declaresOneShot({ service }: Plan, old: Task, { spec }: Task): boolean {
  if (mayComplete(old.spec)) return false;
  if (isDeepStrictEqual(old.spec?.runtime, spec?.runtime)) return true;
  return spec?.restart?.condition === Condition.NONE && !exposureOf(service);
}

function isInRestartLoop(task: Task, previous: Task | undefined, ageMs: number): boolean {
  if (!previous || !isOwnFailure(previous) || !isDeepStrictEqual(previous.spec, task.spec))
    return false;
  return ageMs < RECOVERING_MS;
}
