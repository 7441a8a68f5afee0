import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import { placeSharedWith } from '../../model/services/slots.ts';
import type { ReadTx } from '../../store/types.ts';
import { filterContext } from './context.ts';
import { NodeInfo } from './node-info.ts';
import { type Explanation, explainTask } from './schedule.ts';

/**
 * Why `task` cannot be placed, for every node that refuses it, computed from the store: any manager
 * can answer. For a task that has its place, what would speak against the other nodes.
 */
export function explainPlacement(tx: ReadTx, task: Task): Explanation {
  const nodes = Array.from(tx.all('node'), (node) => nodeInfoOf(tx, node));
  const shared = placeSharedWith(tx, task);
  for (const info of nodes) {
    info.remove(task.id);
    if (shared) info.remove(shared.id);
  }
  return explainTask(
    nodes,
    task,
    filterContext((read) => read(tx)),
  );
}

/** A node with the load of the tasks that the store has on it. */
export function nodeInfoOf(tx: ReadTx, node: Node): NodeInfo {
  const info = new NodeInfo(node);
  for (const task of tx.find('task', { nodeId: node.id })) info.put(task);
  return info;
}
