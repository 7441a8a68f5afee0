import type { Steps } from '../../../../common/async/time-slices.ts';
import {
  type CanaryStatus,
  type CanaryTask,
  CanaryStatus_Phase as Phase,
} from '../../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { openCandidate } from '../../../model/releases/facts.ts';
import { viewWith } from '../../../model/releases/record.ts';
import { withReplicas } from '../../../model/services/autoscale.ts';
import {
  activeCanary,
  canaryReplicas,
  hasStableVersion,
  promotedCanary,
  splitsRequests,
  stableVersionOf,
  stepShare,
} from '../../../model/services/canary.ts';
import { isRunnable } from '../../../model/tasks/tasks.ts';
import type { Action, Plan, ServiceView } from '../plan.ts';

/**
 * A canary's two versions are reconciled like two services that share slot numbers. So no restart,
 * drain or scale can give one side the other's spec.
 */

/** For gossip to bring promoted tasks into all load balancers, before the old ones leave them. */
const HANDOVER_MS = 2_000;

export interface Sides {
  /** The unmarked tasks. */
  readonly main: ServiceView;
  readonly canary?: ServiceView;
  /** Changes of marks, and the end of the tasks that belong to neither side. */
  readonly actions: readonly Action[];
}

export function* splitSides(view: ServiceView): Steps<Sides> {
  const { service } = view;
  const isCanarySide = hasStableVersion(service);
  if (!isCanarySide && !view.tasks.some(({ canary }) => canary)) return { main: view, actions: [] };
  const active = activeCanary(service);
  const mark = active && markOf(service, active);
  const actions: Action[] = [];
  const unmarked: Task[] = [];
  const marked: Task[] = [];
  for (const task of view.tasks) {
    yield;
    const isLatest = task.canary?.id === service.canaryStatus?.id;
    if (!task.canary) unmarked.push(task);
    else if (isLatest && mark) {
      marked.push(task);
      if (isRunnable(task) && task.canary.isRoutedOnly !== mark.isRoutedOnly)
        actions.push({ kind: 'mark', taskId: task.id, mark });
    } else if (isLatest && service.canaryStatus?.phase === Phase.PROMOTED && isRunnable(task)) {
      actions.push({ kind: 'mark', taskId: task.id, mark: undefined });
      unmarked.push({ ...task, canary: undefined });
    } else {
      // The latest canary's tasks stay in the history, for their logs.
      const state = isLatest ? TaskState.SHUTDOWN : TaskState.REMOVE;
      if (task.desiredState < state) actions.push({ kind: 'desire', taskId: task.id, state });
    }
  }
  const base = { ...view, isCanarySide, allTasks: view.tasks };
  const main = { ...base, service: stableVersionOf(service), tasks: unmarked };
  if (!mark || !service.spec) return { main, actions };
  const spec = withReplicas(service.spec, canaryReplicas(service));
  const version = viewWith({ ...service, spec }, { candidate: openCandidate(service) });
  return { main, canary: { ...base, service: version, tasks: marked, mark }, actions };
}

function markOf(service: Service, canary: CanaryStatus): CanaryTask {
  return { id: canary.id, isRoutedOnly: splitsRequests(service) || stepShare(canary) === 0 };
}

/** Whether the old tasks of a canary that was just promoted must still stay. */
export function awaitsHandover(plan: Plan): boolean {
  const promotedAt = promotedCanary(plan.service)?.endedAt;
  if (!promotedAt) return false;
  const until = Math.max(plan.momentOf(promotedAt.getTime()), plan.view.ledSince) + HANDOVER_MS;
  if (until > plan.view.now) plan.wake(until);
  return until > plan.view.now;
}
