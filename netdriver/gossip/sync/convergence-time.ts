const BASE_MS = 300;
const PER_DOUBLING_MS = 200;
const MAX_MS = 2000;

/**
 * Milliseconds until a change has very likely reached all `nodes`: it is sent on the next gossip tick, and
 * the hop count is logarithmic in the number of nodes.
 */
export function convergenceTime(nodes: number): number {
  if (nodes <= 1) return 0;
  return Math.min(MAX_MS, BASE_MS + PER_DOUBLING_MS * Math.ceil(Math.log2(nodes)));
}
