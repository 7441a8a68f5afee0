/** Of the time, for a process that goes before others. */
const SHARE = 1 / 20;
const PAUSE_MAX_MS = 1_000;

/**
 * Milliseconds to wait before one looks again whether another process has done something. A look that takes long
 * says that there is too little processor for all. The daemon goes before others (`priority.ts`): if it looked
 * without a pause, it would take the processor from what it waits for.
 */
export function pollInterval(lookMs: number, leastMs: number): number {
  return Math.max(leastMs, Math.min(lookMs / SHARE, PAUSE_MAX_MS));
}
