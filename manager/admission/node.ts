import { CLUSTER_LIMITS as LIMITS } from '../../common/limits/cluster.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec } from '../../proto/gen/swarm/specs.ts';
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
