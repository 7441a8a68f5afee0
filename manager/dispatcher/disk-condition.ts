import type { Node } from '../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../store/types.ts';

/** Above the default threshold of image garbage collection, which may free the space first. */
const FULL_PERCENT = 90;
const RECOVERED_PERCENT = 85;

/**
 * The node, if its disk became nearly full or recovered. Only alerts read that, so a swarm without
 * webhooks stores nothing; a webhook also guarantees the feature level of the field.
 */
export function withDiskUsage(
  tx: ReadTx,
  node: Node,
  percent: number | undefined,
): Node | undefined {
  if (percent === undefined) return undefined;
  const wasFull = node.fullDiskPercent !== undefined;
  const isFull = tx.count('webhook') > 0 && percent >= (wasFull ? RECOVERED_PERCENT : FULL_PERCENT);
  if (isFull === wasFull) return undefined;
  return { ...node, fullDiskPercent: isFull ? Math.min(percent, 100) : undefined };
}
