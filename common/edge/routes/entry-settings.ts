// The settings of entry nodes that have a default. Zero and undefined select it.

export const MIN_HEADER_BYTES = 8 * 1024;
const DEFAULT_HEADER_BYTES = 32 * 1024;

/** Each idle browser uses up one of the node's connections meanwhile. */
const DIRECT_KEEP_ALIVE_SECONDS = 120;
/** A load balancer must close first, or its next request races with our close. Google's waits 600 s. */
const PROXIED_KEEP_ALIVE_SECONDS = 620;

export function headerBytesOf(maxHeaderBytes: number | undefined): number {
  return maxHeaderBytes || DEFAULT_HEADER_BYTES;
}

export function keepAliveSecondsOf(
  keepAliveSeconds: number | undefined,
  trustedProxies: readonly string[],
): number {
  if (keepAliveSeconds) return keepAliveSeconds;
  return trustedProxies.length > 0 ? PROXIED_KEEP_ALIVE_SECONDS : DIRECT_KEEP_ALIVE_SECONDS;
}
