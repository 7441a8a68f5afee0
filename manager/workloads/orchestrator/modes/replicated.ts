import type { Steps } from '../../../../common/async/time-slices.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { replicasOf } from '../../../model/specs/modes.ts';
import { isExhausted } from '../../../model/tasks/restart-policy.ts';
import { mustStopFirst } from '../../../model/volumes/local-volumes.ts';
import type { Plan } from '../plan.ts';
import { mustWait, type StartTimes } from '../start-times.ts';
import { slotsToKeep } from './scale-down.ts';

/** Brings the number of slots to the number of replicas. */
export function* scaleReplicas(plan: Plan, starts: StartTimes): Steps {
  const replicas = replicasOf(plan.service.spec) ?? 0;
  const taken = yield* takenSlots(plan);
  if (taken.size < replicas)
    yield* addSlots(plan, starts, taken, plan.allowedSlots(replicas - taken.size));
  else if (taken.size > replicas) yield* dropSlots(plan, taken, replicas);
}

/** Slots that count: a task is meant to run there, or the last one may not be restarted. */
function* takenSlots(plan: Plan): Steps<Map<string, Task[]>> {
  const taken = new Map<string, Task[]>();
  for (const [key, tasks] of plan.slots) {
    const runnable = plan.runnable(key);
    if (runnable.length > 0) taken.set(key, runnable);
    else if (isExhausted(tasks)) taken.set(key, tasks.slice(-1));
    yield;
  }
  return taken;
}

/** In the lowest free slots. The history of a slot that was left stays with it. */
function* addSlots(
  plan: Plan,
  starts: StartTimes,
  taken: ReadonlyMap<string, unknown>,
  count: number,
): Steps {
  let slot = 1;
  for (let added = 0; added < count; slot++) {
    if (taken.has(`${slot}`)) continue;
    // A service may wake while its last task is still writing to the slot's data.
    const waits =
      plan.slots.get(`${slot}`)?.some((task) => mustWait(plan, task)) &&
      mustStopFirst(plan.service);
    const { id } = plan.create({ slot, nodeId: '' }, waits ? TaskState.READY : TaskState.RUNNING);
    if (waits) starts.set(id, plan.view.now);
    added++;
    yield;
  }
}

function* dropSlots(plan: Plan, taken: ReadonlyMap<string, readonly Task[]>, keep: number): Steps {
  const kept = yield* slotsToKeep(plan, taken, keep);
  for (const key of taken.keys()) {
    if (kept.has(key)) continue;
    for (const task of plan.slots.get(key) ?? []) plan.desire(task, TaskState.REMOVE);
    yield;
  }
}
