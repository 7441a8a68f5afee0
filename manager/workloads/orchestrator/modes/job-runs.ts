import type { Steps } from '../../../../common/async/time-slices.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { CRON_LABELS } from '../../../../common/formats/cron/labels.ts';
import { JobRun_State as RunState, type Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { runSpecOf } from '../../../model/services/jobs.ts';
import { slotKey } from '../../../model/services/slots.ts';
import { isGlobal } from '../../../model/specs/modes.ts';
import { iterationOf, stateOf } from '../../../model/tasks/tasks.ts';
import type { Plan } from '../plan.ts';
import { mustWait, type StartTimes, startTasks } from '../start-times.ts';
import { runGlobalJob, runReplicatedJob } from './jobs.ts';

/**
 * Gives each active run of a cron job its tasks, stops those of runs that were ended, and removes those
 * of runs that left the history. `manager/workloads/cron` starts and ends the runs.
 */
export function* reconcileRuns(plan: Plan, starts: StartTimes): Steps {
  const { service } = plan;
  const runs = (service.cronStatus?.runs ?? []).filter(({ state }) => state !== RunState.SKIPPED);
  const states = new Map(runs.map(({ number, state }) => [number, state]));
  const tasks = [...plan.slots.values()].flat();
  let isStopping = false;
  for (const task of tasks) {
    yield;
    const state = states.get(iterationOf(task));
    if (state === RunState.RUNNING) continue;
    if (state === undefined) plan.desire(task, TaskState.REMOVE);
    else if (stateOf(task) !== TaskState.COMPLETE) plan.desire(task, TaskState.SHUTDOWN);
    isStopping ||= mustWait(plan, task);
  }
  const mayOverlap = service.spec?.annotations?.labels[CRON_LABELS.overlap] === 'allow';
  const byRun = groupBy(tasks, iterationOf);
  const planned: [string, Task[]][] = [];
  for (const { number, state } of runs) {
    const own = byRun.get(number) ?? [];
    if (state !== RunState.RUNNING) continue;
    if (own.length === 0 && isStopping && !mayOverlap) continue;
    focusOn(plan, number, own);
    yield* (isGlobal(service) ? runGlobalJob : runReplicatedJob)(plan, starts);
    yield* startTasks(plan, starts);
    for (const [key, slot] of plan.slots) planned.push([`${number}/${key}`, slot]);
  }
  // The caller forgets the start times of tasks that are in no slot.
  for (const [key, slot] of planned) plan.slots.set(key, slot);
  plan.service = service;
}

/** Makes the plan that of a plain job whose only tasks are those of one run. */
function focusOn(plan: Plan, number: number, tasks: readonly Task[]): void {
  const { service } = plan.view;
  const spec = service.spec && runSpecOf(service.spec);
  plan.service = { ...service, spec, jobStatus: { jobIteration: { index: number } } };
  plan.slots.clear();
  for (const [key, slot] of groupBy(tasks, (task) => slotKey(service, task))) {
    plan.slots.set(key, slot);
  }
}
