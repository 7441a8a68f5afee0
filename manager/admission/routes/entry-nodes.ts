import { failedPrecondition } from '../../../common/base/errors.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { entryNodes, isEntryNode } from '../../model/routes/config.ts';
import type { ReadTx } from '../../store/types.ts';

/** Throws SWM_FAILED_PRECONDITION if a change of labels takes the last running entry node from the routes. */
export function refuseLosingEntry(tx: ReadTx, before: Node, after: Node): void {
  if (tx.serviceTotals().routes === 0 || isDown(before)) return;
  if (!isEntryNode(tx, before) || isEntryNode(tx, after)) return;
  if (entryNodes(tx).some((node) => node.id !== before.id && !isDown(node))) return;
  throw failedPrecondition(
    `node ${nodeName(tx, before.id)} is the last entry node, so all routes would stop serving`,
    'First make another node satisfy the constraints in "swarmctl route config".',
  );
}
