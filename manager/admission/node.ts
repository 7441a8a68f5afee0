import { failedPrecondition } from '../../common/base/errors.ts';
import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec } from '../../proto/gen/swarm/specs.ts';
import { nodeName } from '../model/nodes/node-name.ts';
import { isDown } from '../model/nodes/nodes.ts';
import { entryNodes, isEntryNode } from '../model/routes/config.ts';
import { sizeOf } from '../store/encoding/sizes.ts';
import type { ReadTx } from '../store/types.ts';
import { checkPromotion } from './feature-gate.ts';
import { fieldsOver, sizeOver } from './field-limits.ts';
import { refuseNew, type Violations } from './violations.ts';

/** Throws SWM_INVALID_ARGUMENT, and SWM_FAILED_PRECONDITION for the promotion of an outdated node. */
export function admitNode(tx: ReadTx, spec: NodeSpec, stored: Node): void {
  refuseNew(nodeOverLimits(spec), nodeOverLimits(stored.spec));
  checkPromotion(tx, stored, spec);
}

export function* nodeOverLimits(spec: NodeSpec | undefined): Violations {
  if (!spec) return;
  yield* fieldsOver(spec);
  yield* sizeOver(LIMITS.metadataBytes, 'NodeSpec', spec, sizeOf(NodeSpec, spec));
}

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
