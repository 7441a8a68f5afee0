import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../common/async/clock.ts';
import { FINDING_LIMITS } from '../../common/limits/findings.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { supportsLevel } from '../model/cluster-level.ts';
import type { ReadTx, Store } from '../store/types.ts';
import type { Session } from './session.ts';

const FEATURE_LEVEL = 3;
/** Between two writes for one session. */
const MIN_INTERVAL_MS = 4_000;

/**
 * Stores the nodes that a node cannot reach over the overlay. Every heartbeat repeats them, so a
 * downgrade loses nothing and the required feature level stays.
 */
export function noteUnreachablePeers(
  { clock, store }: { readonly clock: Clock; readonly store: Store },
  session: Session,
  reported: readonly string[],
): void {
  const changed = (tx: ReadTx): Node | undefined => {
    const node = tx.get('node', session.nodeId);
    const ids = reported
      .slice(0, FINDING_LIMITS.unreachablePeers.max)
      .filter((id) => tx.get('node', id))
      .sort();
    if (!node || isDeepStrictEqual(ids, node.unreachablePeers?.ids ?? [])) return undefined;
    if (ids.length === 0) return { ...node, unreachablePeers: undefined };
    return supportsLevel(tx, FEATURE_LEVEL) ? { ...node, unreachablePeers: { ids } } : undefined;
  };
  if (clock.monotonic() - session.peersNotedAt < MIN_INTERVAL_MS || !store.view(changed)) return;
  session.peersNotedAt = clock.monotonic();
  const written = store.update((tx) => {
    const node = changed(tx);
    if (node) tx.update('node', node);
  });
  written.catch(() => undefined);
}
