import type { Node, Task } from '../../proto/gen/swarm/objects.ts';
import { filterContext } from '../scheduler/context.ts';
import { NodeInfo } from '../scheduler/node-info.ts';
import { Pipeline } from '../scheduler/pipeline.ts';
import type { Store } from '../store/types.ts';
import type { Steps } from './plan.ts';

/** Asks the scheduler's filters about placements that are not in the store. */

export type View = Store['view'];

/** The node with its tasks, as the scheduler sees it. */
export function loadNode(view: View, node: Node): NodeInfo {
  const info = new NodeInfo(node);
  for (const task of view((tx) => tx.find('task', { nodeId: node.id }))) info.put(task);
  return info;
}

/** Sorted by id, so that ties between nodes are always broken the same way. */
export function* loadNodes(view: View): Steps<NodeInfo[]> {
  const infos: NodeInfo[] = [];
  for (const node of view((tx) => [...tx.all('node')]).sort((a, b) => (a.id < b.id ? -1 : 1))) {
    infos.push(loadNode(view, node));
    yield;
  }
  return infos;
}

/** Whether one of `nodes` could take `task` once `old` has stopped. */
export function* fitsWithout(
  view: View,
  { task, old }: { readonly task: Task; readonly old: Task },
  nodes: Iterable<Node>,
): Steps<boolean> {
  const pipeline = new Pipeline(task, filterContext(view));
  for (const node of nodes) {
    const info = loadNode(view, node);
    info.remove(old.id);
    if (pipeline.passes(info)) return true;
    yield;
  }
  return false;
}
