import type { Clock } from '../../common/async/clock.ts';
import type { ReadTx, Store } from '../store/types.ts';
import type { Session } from './session.ts';

/** Above the default threshold of image garbage collection, which may free the space first. */
const FULL_PERCENT = 90;
const RECOVERED_PERCENT = 85;
/** Between two writes for one session. */
const MIN_INTERVAL_MS = 10_000;

/**
 * Stores that a node's disk became nearly full, or recovered. Only alerts read it, so a swarm without
 * webhooks stores nothing; a webhook also guarantees the feature level of the field.
 */
export function noteDiskUsage(
  { clock, store }: { readonly clock: Clock; readonly store: Store },
  session: Session,
  percent: number,
): void {
  const changed = (tx: ReadTx) => {
    const node = tx.get('node', session.nodeId);
    const wasFull = node?.fullDiskPercent !== undefined;
    const isFull =
      tx.count('webhook') > 0 && percent >= (wasFull ? RECOVERED_PERCENT : FULL_PERCENT);
    if (!node || isFull === wasFull) return undefined;
    return { ...node, fullDiskPercent: isFull ? Math.min(percent, 100) : undefined };
  };
  if (clock.monotonic() - session.diskNotedAt < MIN_INTERVAL_MS || !store.view(changed)) return;
  session.diskNotedAt = clock.monotonic();
  const written = store.update((tx) => {
    const node = changed(tx);
    if (node) tx.update('node', node);
  });
  // The next heartbeat repeats it.
  written.catch(() => undefined);
}
