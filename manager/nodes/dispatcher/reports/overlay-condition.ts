import { isDeepStrictEqual } from 'node:util';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import type { MtuBlackHole } from '../../../../proto/gen/swarm/types.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import type { ReadTx } from '../../../store/types.ts';

const FEATURE_LEVEL = 3;
const MTU_FEATURE_LEVEL = 4;

/**
 * The node, if the peers that it cannot reach have changed. Every heartbeat repeats them, so a
 * downgrade loses nothing and the required feature level stays.
 */
export function withUnreachablePeers(
  tx: ReadTx,
  node: Node,
  reported: readonly string[] = [],
): Node | undefined {
  const ids = reported
    .slice(0, FINDING_LIMITS.unreachablePeers.max)
    .filter((id) => tx.get('node', id))
    .sort();
  if (isDeepStrictEqual(ids, node.unreachablePeers?.ids ?? [])) return undefined;
  if (ids.length === 0) return { ...node, unreachablePeers: undefined };
  return supportsLevel(tx, FEATURE_LEVEL) ? { ...node, unreachablePeers: { ids } } : undefined;
}

/** Likewise, for the paths that drop large packets. */
export function withMtuBlackHoles(
  tx: ReadTx,
  node: Node,
  reported: readonly MtuBlackHole[] = [],
): Node | undefined {
  const paths = reported
    .slice(0, FINDING_LIMITS.mtuBlackHoles.max)
    .filter(({ nodeId }) => tx.get('node', nodeId));
  if (isDeepStrictEqual(paths, node.mtuBlackHoles?.paths ?? [])) return undefined;
  if (paths.length === 0) return { ...node, mtuBlackHoles: undefined };
  return supportsLevel(tx, MTU_FEATURE_LEVEL) ? { ...node, mtuBlackHoles: { paths } } : undefined;
}
