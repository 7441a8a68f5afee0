/** The share of time that a high-priority process may spend polling. */
const SHARE = 1 / 20;
const PAUSE_MAX_MS = 1_000;

/**
 * Milliseconds to wait before polling another process again. A slow poll indicates CPU contention.
 * The daemon runs at raised priority (`priority.ts`), so polling without a pause would starve the
 * process that it is waiting for.
 */
export function pollInterval(pollMs: number, minMs: number): number {
  return Math.max(minMs, Math.min(pollMs / SHARE, PAUSE_MAX_MS));
}
