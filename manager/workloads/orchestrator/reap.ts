import { groupBy } from '../../../common/base/group-by.ts';
import type { Cluster, Node, Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { byLastWrite } from '../../model/meta.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import { releasesOf } from '../../model/releases/record.ts';
import { completedTaskOf } from '../../model/services/completed.ts';
import { isOfThisUpdate } from '../../model/services/dirty.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { isOwnFailure } from '../../model/tasks/reason.ts';
import { restartHistory } from '../../model/tasks/restart-policy.ts';
import {
  byAge,
  endedByItself,
  hasEnded,
  isRunnable,
  iterationOf,
  stateOf,
} from '../../model/tasks/tasks.ts';

const DEFAULT_HISTORY_LIMIT = 5;

export interface SlotView {
  readonly service: Service | undefined;
  readonly cluster: Cluster | undefined;
  /** All tasks of one slot (or node of a global service). */
  readonly tasks: readonly Task[];
  readonly node: (id: string) => Node | undefined;
  /** The store is at its limit of tasks: no history is kept. */
  readonly isStoreFull?: boolean;
}

/**
 * The tasks of a slot that may be deleted: those that were removed and hold nothing any more, and
 * the oldest of those that ended, so that the slot keeps no more than its history. However short
 * that is, it has what the restart policy goes by.
 */
export function reapSlot({ service, cluster, tasks, node, isStoreFull }: SlotView): Task[] {
  const isLost = (task: Task) => !service || (isGlobal(service) && !node(task.nodeId));
  const isOver = (task: Task) => isRemoved(task) || (isLost(task) && hasEnded(task));
  const removed = tasks.filter(isOver);
  // A cron job has its own history: the orchestrator removes the tasks of runs that leave it.
  if (service?.cronStatus)
    return [...removed, ...surplusRetries(tasks.filter((task) => !isOver(task)))];
  const wanted = cluster?.spec?.orchestration?.taskHistoryRetentionLimit ?? DEFAULT_HISTORY_LIMIT;
  const limit = isStoreFull ? 0 : wanted;
  if (limit < 0) return removed;
  const kept = tasks.filter((task) => !isOver(task)).sort(byAge);
  const versions = groupBy(kept, ({ canary }) => canary?.id);
  const needed = new Set([...versions.values()].flatMap(restartHistory));
  // An update that tolerates failures would otherwise try the slot again without end.
  const attempt =
    service &&
    isUpdating(service) &&
    kept.find((task) => endedByItself(task) && isOwnFailure(task) && isOfThisUpdate(service, task));
  if (attempt) needed.add(attempt);
  // The accepted release's completed task keeps a failed update from rolling back to it.
  const completed =
    service?.releases?.candidate &&
    completedTaskOf(service, kept, releasesOf(service).accepted.spec);
  if (completed) needed.add(completed);
  const historic = kept
    .filter((task) => isHistoric(task, node) && !needed.has(task))
    .sort(byLastWrite);
  return [...removed, ...historic.slice(0, Math.max(0, kept.length - limit))];
}

/** No limit of attempts bounds the tasks of a run that the platform fails. */
function surplusRetries(tasks: readonly Task[]): Task[] {
  const lost = tasks.filter(
    (task) => !isRunnable(task) && endedByItself(task) && !isOwnFailure(task),
  );
  return [...groupBy(lost.sort(byAge), iterationOf).values()].flatMap((run) =>
    run.slice(0, -DEFAULT_HISTORY_LIMIT),
  );
}

function isRemoved(task: Task): boolean {
  if (task.desiredState !== TaskState.REMOVE) return false;
  const state = stateOf(task);
  return state < TaskState.ASSIGNED || state >= TaskState.COMPLETE;
}

/** It ended, or it will never begin. */
function isHistoric(task: Task, node: SlotView['node']): boolean {
  if (isRunnable(task)) return false;
  if (hasEnded(task) || stateOf(task) < TaskState.ASSIGNED) return true;
  return task.nodeId !== '' && node(task.nodeId) === undefined;
}
