import { isRouted } from '../../../common/edge/routed-ports.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { Candidate_Check as Check } from '../../../proto/gen/swarm/releases.ts';
import type { ResponseCheck } from '../../../proto/gen/swarm/types.ts';
import { isUpdating, openCandidate } from '../../model/releases/facts.ts';
import { judgesResponses, newResponseCheck } from '../../model/routes/response-check.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { isRunnable, isRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

/** The part of a `ServiceView` that decides on a check. */
interface View {
  readonly tasks: readonly Task[];
  readonly read: <T>(read: (tx: ReadTx) => T) => T;
}

/** By view, since one plan would otherwise search the tasks for each new slot. */
const servingTasks = new WeakMap<View, { readonly count: number; readonly hasOld: boolean }>();

/**
 * A candidate's tasks are checked, and any other that takes over from one that serves. A task is held
 * only while clients have another. A canary's first tasks have none, and get no share before they pass.
 */
export function responseCheckFor(
  service: Service,
  view: View,
  slot: readonly Task[],
  stopsFirst: boolean,
): ResponseCheck | undefined {
  const check = newResponseCheck(service);
  if (!check) return undefined;
  const { count, hasOld } = servingIn(service, view);
  const candidate = openCandidate(service);
  const isBeside = !stopsFirst && slot.some(serves);
  const isChecked = candidate
    ? candidate.check !== Check.NONE
    : isBeside || (hasOld && isUpdating(service));
  if (!isChecked || !view.read(judgesResponses)) return undefined;
  return { ...check, holdsTraffic: isBeside || count > slot.filter(serves).length };
}

function servingIn(service: Service, view: View): { count: number; hasOld: boolean } {
  const known = servingTasks.get(view);
  if (known) return known;
  const tasks = view.tasks.filter(serves);
  const serving = {
    count: tasks.length,
    hasOld: tasks.some((task) => isDirty(service, task, undefined)),
  };
  servingTasks.set(view, serving);
  return serving;
}

function serves(task: Task): boolean {
  return isRunnable(task) && isRunning(task) && isRouted(task.endpoint?.spec);
}
