import type { Steps } from '../../../common/async/time-slices.ts';
import type { Node, Task } from '../../../proto/gen/swarm/objects.ts';
import type { Store } from '../../store/types.ts';
import { filterContext } from '../scheduler/context.ts';
import { nodeInfoOf } from '../scheduler/explain.ts';
import type { NodeInfo } from '../scheduler/node-info.ts';
import { Pipeline } from '../scheduler/pipeline.ts';

/** Asks the scheduler's filters about placements that are not in the store. */

export type View = Store['view'];

/** Sorted by id, so that ties between nodes are always broken the same way. */
export function* loadNodes(view: View): Steps<NodeInfo[]> {
  const infos: NodeInfo[] = [];
  for (const node of view((tx) => [...tx.all('node')]).sort((a, b) => (a.id < b.id ? -1 : 1))) {
    infos.push(view((tx) => nodeInfoOf(tx, node)));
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
    const info = view((tx) => nodeInfoOf(tx, node));
    info.remove(old.id);
    if (pipeline.passes(info)) return true;
    yield;
  }
  return false;
}
