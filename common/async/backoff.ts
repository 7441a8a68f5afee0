/** Exponential backoff: the delay doubles with each consecutive failure. */
export interface BackoffPolicy {
  readonly initialMs: number;
  /** The cap, before jitter. */
  readonly maxMs: number;
  /** The range of a random factor, which keeps clients that failed together from retrying together. */
  readonly jitter?: readonly [min: number, max: number];
}

/** The delay after `failures` consecutive failures; 1 gives `initialMs`. Jitter requires `random`. */
export function backoffMs(
  { initialMs, maxMs, jitter }: BackoffPolicy,
  failures: number,
  random?: { float(): number },
): number {
  const delayMs = Math.min(maxMs, initialMs * 2 ** Math.max(0, failures - 1));
  if (!jitter || !random) return delayMs;
  const [min, max] = jitter;
  return delayMs * (min + random.float() * (max - min));
}
