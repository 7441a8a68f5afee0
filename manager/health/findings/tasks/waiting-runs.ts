import { START_BLOCKERS } from '../../../../common/api/health/findings.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { isComplete, jobOutcome, latestIteration } from '../../../model/services/jobs.ts';
import { isRunnable, isRunning, iterationOf } from '../../../model/tasks/tasks.ts';
import type { Context } from '../context.ts';
import { activeRuns } from './cron-findings.ts';
import type { SlotProblem } from './slot-problem.ts';
import { slotProblem, slotsOf } from './slot-problems.ts';

/** An unfinished run of a job without a running task. */
export interface WaitingRun {
  readonly number: number;
  /** The number of its tasks that have completed. */
  readonly completed: number;
  /** Undefined if no task was created for it. */
  readonly problem: SlotProblem | undefined;
}

/** The oldest one. Tasks that queue behind running tasks of their own run are no problem. */
export function waitingRun(context: Context, service: Service): WaitingRun | undefined {
  const byRun = groupBy(slotsOf(context, service), ([task]) => (task ? iterationOf(task) : 0));
  for (const number of unfinishedRuns(context, service)) {
    const slots = byRun.get(number) ?? [];
    const open = slots.filter((slot) => !isComplete(slot) && slot.some(isRunnable));
    if (open.flat().some((task) => isRunnable(task) && isRunning(task))) continue;
    const problems = open
      .flatMap((slot) => slotProblem(context, service, slot) ?? [])
      .filter(precedesStart);
    if (open.length > 0 && problems.length === 0) continue;
    const problem = problems.find(({ severity }) => severity === 'error') ?? problems[0];
    return { number, completed: slots.filter(isComplete).length, problem };
  }
  return undefined;
}

function unfinishedRuns({ tx }: Context, service: Service): number[] {
  if (service.cronStatus) return activeRuns(service);
  const latest = latestIteration(service);
  return jobOutcome(tx, service).state === 'running' ? [latest] : [];
}

function precedesStart({ kind }: SlotProblem): boolean {
  return kind === 'starting' || kind === 'task-state-unknown' || START_BLOCKERS.includes(kind);
}
