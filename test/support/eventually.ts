/** Ends a test that cannot pass any more; no measure of speed, since the machine may be busy. */
export const DEADLINE_MS = 60_000;
const PAUSE_MIN_MS = 20;
const PAUSE_MAX_MS = 500;
const BACKOFF = 0.2;

/**
 * Repeats `check` until it does not throw, at most `deadlineMs`; then throws its last error. Polling competes
 * for the CPU, so a pause is as long as the last check, or a fifth of the wait so far.
 */
export async function eventually<T>(
  check: () => T | Promise<T>,
  deadlineMs = DEADLINE_MS,
): Promise<T> {
  const first = performance.now();
  for (;;) {
    const start = performance.now();
    try {
      return await check();
    } catch (error) {
      const now = performance.now();
      if (now - first >= deadlineMs) throw error;
      const wantedMs = Math.max(PAUSE_MIN_MS, now - start, (now - first) * BACKOFF);
      await new Promise((resolve) => setTimeout(resolve, Math.min(wantedMs, PAUSE_MAX_MS)));
    }
  }
}
