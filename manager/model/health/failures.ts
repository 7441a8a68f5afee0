// What the failures in a slot's history mean.

import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { culpritOf } from '../tasks/reason.ts';
import { endedByItself, isRunning, lifetime, stateOf, stateSince } from '../tasks/tasks.ts';
import { CRASH_LOOP_FAILURES, FAILURES_SHOWN_MS, RECOVERING_MS } from '../thresholds.ts';

export interface Failures {
  /** Oldest first. */
  readonly tasks: readonly Task[];
  readonly isCrashLoop: boolean;
  /** The replacement runs, and in a crash loop has done so for a while. */
  readonly isUp: boolean;
}

/** The recent failures that led up to `current`, the task that is meant to run in `slot`. */
export function failuresOf(slot: readonly Task[], current: Task, now: number): Failures {
  // A start in the future was dated by a clock that has been corrected since.
  const uptime = isRunning(current) ? Math.abs(now - stateSince(current)) : 0;
  const tasks = uptime < FAILURES_SHOWN_MS ? consecutiveFailures(slot, current) : [];
  const counted = tasks.filter((task) => weightOf(task) > 0);
  const [last, previous] = [counted.at(-1), counted.at(-2)];
  const isRapid = [last, previous].every((task) => task && lifetime(task) < RECOVERING_MS);
  const isLoop = isRapid || keepsFailing(counted);
  // A crashing task also runs for a while, so a replacement must outlive its predecessor.
  const isOver = last !== undefined && uptime > Math.max(RECOVERING_MS, lifetime(last));
  const isUp = isRunning(current) && (!isLoop || uptime > RECOVERING_MS);
  return { tasks, isCrashLoop: isLoop && !isOver, isUp };
}

/** With the spec of `current`, which may be among them. */
export function consecutiveFailures(slot: readonly Task[], current: Task): Task[] {
  const failures: Task[] = [];
  for (const task of slot.slice(0, slot.indexOf(current) + 1).reverse()) {
    if (task === current && !endedByItself(task)) continue;
    if (!endedByItself(task) || task.specVersion?.index !== current.specVersion?.index) break;
    failures.unshift(task);
    if (lifetime(task) >= FAILURES_SHOWN_MS) break;
  }
  return failures;
}

/** Whether another restart is unlikely to help. */
export function keepsFailing(failures: readonly Task[]): boolean {
  return failures.reduce((sum, task) => sum + weightOf(task), 0) >= CRASH_LOOP_FAILURES;
}

/** A retry rarely cures a rejection, and a task that was lost with its host says nothing about the next. */
function weightOf(task: Task): number {
  if (stateOf(task) === TaskState.REJECTED) return 2;
  return culpritOf(task) === 'platform' ? 0 : 1;
}
