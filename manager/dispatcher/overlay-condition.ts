import { isDeepStrictEqual } from 'node:util';
import { FINDING_LIMITS } from '../../common/limits/findings.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { supportsLevel } from '../model/cluster-level.ts';
import type { ReadTx } from '../store/types.ts';

const FEATURE_LEVEL = 3;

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
