import { identityOf, selectsTask } from '../../../common/docker/logs/log-selector.ts';
import type { LogSelector, LogSubscriptionOptions } from '../../../proto/gen/swarm/logs.ts';
import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import { NodeState, TaskState } from '../../../proto/gen/swarm/types.ts';
import { hasEnded, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import type { LogHolders } from './log-holders.ts';

/**
 * Why a node is asked, and so what its silence means. `tasks`: the store has a selected task there,
 * and the request fails. `kept`: it may keep logs of removed tasks, and the client is warned.
 * `search`: nothing suggests that it has any.
 */
export type Need = 'tasks' | 'kept' | 'search';

export interface Selection {
  readonly nodes: ReadonlyMap<string, Need>;
  /** Asked for by name, and on no node yet. */
  readonly unscheduled: readonly string[];
}

/** The nodes that hold logs of what is selected, or may. */
export function selectNodes(
  tx: ReadTx,
  holders: LogHolders,
  selector: LogSelector,
  options: Partial<LogSubscriptionOptions> = {},
): Selection {
  const { follow, since, storedTasksOnly, until } = options;
  const overlaps = (from = 0, to = Infinity) =>
    to >= (since?.getTime() ?? 0) && from <= (until?.getTime() ?? Infinity);
  const nodes = new Map<string, Need>();
  const unscheduled: string[] = [];
  const mayKeep = (node: Node, createdAt?: Date) =>
    overlaps(
      Math.max(createdAt?.getTime() ?? 0, node.meta?.createdAt?.getTime() ?? 0),
      lastSeen(node),
    ) && (createdAt?.getTime() ?? 0) <= lastSeen(node);

  const { search, serviceIds, taskIds } = selector;
  if (search?.nodeId) return { nodes: new Map([[search.nodeId, 'tasks']]), unscheduled };
  for (const node of search ? tx.all('node') : [])
    nodes.set(node.id, serviceIds.length === 0 && mayKeep(node) ? 'kept' : 'search');
  for (const [nodeId, { from, until: to }] of search
    ? holders.ofRemoved(search.stack, search.names)
    : [])
    if (overlaps(from, to)) nodes.set(nodeId, 'kept');
  for (const id of storedTasksOnly ? [] : serviceIds) {
    const known = holders.of(id);
    const createdAt = tx.get('service', id)?.meta?.createdAt;
    for (const node of known?.isComplete ? [] : tx.all('node')) {
      if (mayKeep(node, createdAt)) nodes.set(node.id, 'kept');
      else if (!nodes.has(node.id)) nodes.set(node.id, 'search');
    }
    for (const [nodeId, { from, until: to }] of known?.nodes ?? [])
      if (overlaps(from, to)) nodes.set(nodeId, 'kept');
  }
  for (const task of serviceIds.flatMap((serviceId) => tx.find('task', { serviceId }))) {
    if (!task.nodeId) continue;
    const end = hasEnded(task) ? task.status?.timestamp?.getTime() : undefined;
    const isNeeded = (follow || hasRun(task)) && overlaps(task.meta?.createdAt?.getTime(), end);
    if (isNeeded) nodes.set(task.nodeId, 'tasks');
    else if (!nodes.has(task.nodeId)) nodes.set(task.nodeId, 'search');
  }
  for (const id of taskIds) {
    const task = tx.get('task', id);
    if (task?.nodeId) nodes.set(task.nodeId, 'tasks');
    else if (task) unscheduled.push(id);
    else for (const node of tx.all('node')) nodes.set(node.id, nodes.get(node.id) ?? 'kept');
  }
  for (const id of selector.nodeIds) nodes.set(id, 'tasks');
  return { nodes, unscheduled };
}

export function selects(selector: LogSelector, task: Task): boolean {
  return selectsTask(selector, identityOf(task));
}

/** A node that is down has run nothing since the change that marked it. */
function lastSeen({ meta, status }: Node): number {
  return (status?.state === NodeState.DOWN && meta?.updatedAt?.getTime()) || Infinity;
}

/** What has not been started has nothing to say, and need not be waited for. */
function hasRun(task: Task): boolean {
  return stateOf(task) >= TaskState.RUNNING;
}
