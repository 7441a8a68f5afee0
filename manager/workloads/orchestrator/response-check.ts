import { isRouted } from '../../../common/edge/routed-ports.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  type ResponseCheck,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../proto/gen/swarm/types.ts';
import { judgesResponses, newResponseCheck } from '../../model/routes/response-check.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { isRunnable, isRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

/** The part of a `ServiceView` that decides on a check. */
interface View {
  readonly tasks: readonly Task[];
  readonly allTasks?: readonly Task[];
  readonly isCanarySide?: boolean;
  readonly mark?: unknown;
  readonly read: <T>(read: (tx: ReadTx) => T) => T;
}

/** By view, since one plan would otherwise search the tasks for each new slot. */
const isChecked = new WeakMap<View, boolean>();

/**
 * A task is checked while another version serves, if its update wakes the service, or if stored answers
 * compare. A rollback is not: it restores what was accepted. A task is held only while clients have
 * another, and a canary's share bounds what its tasks get.
 */
export function responseCheckFor(
  service: Service,
  view: View,
  isPrepared: boolean,
): ResponseCheck | undefined {
  const check = newResponseCheck(service);
  const state = service.updateStatus?.state ?? UpdateState.UNKNOWN;
  if (!check || state >= UpdateState.ROLLBACK_STARTED || (view.isCanarySide && !view.mark))
    return undefined;
  const tasks = view.allTasks ?? view.tasks;
  const serves = (task: Task) => isRunnable(task) && isRunning(task);
  const isOld = (task: Task) =>
    serves(task) && isRouted(task.endpoint?.spec) && isDirty(service, task, undefined);
  const standsAlone = () =>
    state === UpdateState.UPDATING &&
    !view.mark &&
    isRouted(service.previousSpec?.endpoint) &&
    !tasks.some(serves) &&
    (service.acceptedAnswers !== undefined ||
      !tasks.some((task) => isRunnable(task) && isDirty(service, task, undefined)));
  if (!isChecked.has(view))
    isChecked.set(view, (tasks.some(isOld) || standsAlone()) && view.read(judgesResponses));
  if (!isChecked.get(view)) return undefined;
  const first = tasks.find(serves);
  const isAlone = !first || (isPrepared && first === tasks.findLast(serves));
  return { ...check, holdsTraffic: !view.mark && !isAlone };
}
