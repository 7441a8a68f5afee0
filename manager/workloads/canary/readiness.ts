import { groupBy } from '../../../common/base/group-by.ts';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import { isListening } from '../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  NodeState,
  ResponseCheck_Phase as Phase,
  TaskReason,
  TaskState,
} from '../../../proto/gen/swarm/types.ts';
import { listenStatusOf } from '../../model/listen-wait.ts';
import { isDraining, isInvalid } from '../../model/nodes/nodes.ts';
import { isUnproven, startWaitMs } from '../../model/routes/response-check.ts';
import { canaryReplicas } from '../../model/services/canary.ts';
import { reasonOf } from '../../model/tasks/reason.ts';
import { isExhausted } from '../../model/tasks/restart-policy.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  isRunning,
  isUnplaced,
  stateOf,
} from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

/** Another attempt would end in the same way. */
const FINAL = [TaskReason.LISTEN_TIMEOUT, TaskReason.CANARY_VOLUME, TaskReason.BAD_RESPONSES];

/** The state of a canary's tasks. Counts are of slots, since a drain doubles a slot's tasks. */
export interface Readiness {
  readonly wanted: number;
  readonly ready: number;
  readonly stableReady: number;
  /** The nodes of the ready new tasks. */
  readonly nodeIds: readonly string[];
  /** One for each slot that has no node. */
  readonly unplaced: readonly Task[];
  /** A new task's node went down or is drained. */
  readonly hasLostNode: boolean;
  /** A new task whose end is final, or not worth another attempt. */
  readonly dead: Task | undefined;
  /** What a slot that is not ready waits for. */
  readonly delay: string;
  readonly startWaitMs: number;
  /** A ready task has yet to pass its response check. */
  readonly isUnproven: boolean;
  /** A ready task has yet to answer a probe well. */
  readonly isProbing: boolean;
}

export function readinessOf(tx: ReadTx, service: Service, canaryId: string): Readiness {
  const all = tx.find('task', { serviceId: service.id });
  const tasks = all.filter(({ canary }) => canary?.id === canaryId).sort(byAge);
  const ready = tasks.filter((task) => isReady(tx, task));
  const readySlots = slotsOf(ready);
  const others = tasks.filter(({ slot }) => !readySlots.has(slot));
  const waiting = others.filter(isRunnable);
  const exhausted = [...groupBy(others, ({ slot }) => slot).values()].filter(isExhausted);
  return {
    wanted: canaryReplicas(service),
    ready: readySlots.size,
    stableReady: slotsOf(all.filter((task) => !task.canary && isReady(tx, task))).size,
    nodeIds: [...new Set(ready.map(({ nodeId }) => nodeId))],
    unplaced: waiting.filter(isUnplaced),
    hasLostNode: others.some((task) => hasLostNode(tx, task)),
    dead:
      exhausted.flatMap((slot) => slot.slice(-1)).find(endedByItself) ??
      others.find((task) => endedByItself(task) && FINAL.includes(reasonOf(task))),
    delay: delayOf(waiting[0]),
    startWaitMs: waiting[0] ? startWaitMs(service, waiting[0]) : 0,
    isUnproven: ready.some(isUnproven),
    isProbing: ready.some((task) => isUnproven(task) && task.responseCheck?.phase !== Phase.TRIAL),
  };
}

export function isNodeReady(tx: ReadTx, nodeId: string): boolean {
  return tx.get('node', nodeId)?.status?.state === NodeState.READY;
}

export function exitOf({ status }: Task): string {
  return status?.err || 'the task exited with 0';
}

/** After a failover, a task's state may be stale until its node has registered. */
function isReady(tx: ReadTx, task: Task): boolean {
  if (!isRunnable(task) || !isRunning(task) || !isNodeReady(tx, task.nodeId)) return false;
  const status = listenStatusOf(task);
  if (!status) return true;
  return isRouted(task.endpoint?.spec)
    ? isListening(status)
    : status.lost.length === 0 && !status.isPaused;
}

function hasLostNode(tx: ReadTx, { nodeId }: Task): boolean {
  const node = tx.get('node', nodeId);
  return nodeId !== '' && (isInvalid(node) || isDraining(node));
}

function slotsOf(tasks: readonly Task[]): Set<number> {
  return new Set(tasks.map(({ slot }) => slot));
}

function delayOf(task: Task | undefined): string {
  if (!task) return 'a slot has no task';
  if (isRunning(task)) return `task ${task.id} is not listening`;
  return task.status?.err || `task ${task.id} is ${TaskState[stateOf(task)]?.toLowerCase()}`;
}
