import { type Clock, sleep, untilNextTick } from '../../common/async/clock.ts';

/** The process is idle when it used less than this share of a CPU during one window. */
const IDLE_SHARE = 0.04;
const WINDOW_MS = 10_000;
/** The next burst of work has to grow the heap again, so memory is reclaimed at most this often. */
const PERIOD_MS = 10 * 60_000;
const GROWTH_MIN_BYTES = 8 * 1024 * 1024;

export interface ProcessMemory {
  /** CPU time used so far. */
  cpuMs(): number;
  rss(): number;
  /** Starts a garbage collection that compacts the heap and releases its spare pages. */
  shrinkHeap(): Promise<void>;
  /** Returns malloc's free pages to the kernel. */
  trim(): Promise<void>;
  /**
   * Unmaps the pages of the Node.js binary, most of which only the start needs. They stay in the page
   * cache, where the kernel reclaims unmapped pages first; those in use come back with a minor fault.
   */
  unmapExecutable(): Promise<void>;
}

export interface ReclaimComponents {
  readonly clock: Clock;
  readonly memory: ProcessMemory;
}

/**
 * Returns the memory that the start or a burst of work left behind, once the daemon is idle. V8 keeps
 * it until the next full collection, which an idle process may not have for hours.
 */
export async function reclaimWhenIdle(components: ReclaimComponents): Promise<never> {
  const { clock, memory } = components;
  let reclaimedTo = 0;
  for (;;) {
    if ((await becomesIdle(components)) && memory.rss() >= reclaimedTo + GROWTH_MIN_BYTES) {
      await memory.shrinkHeap();
      await sleep(clock, WINDOW_MS);
      await memory.trim();
      await memory.unmapExecutable();
      // Until the pages in use are mapped again.
      await sleep(clock, WINDOW_MS);
      reclaimedTo = memory.rss();
    } else {
      await memory.trim();
    }
    await sleep(clock, PERIOD_MS);
  }
}

/** Resolves with false if the process stays busy for a whole period. */
async function becomesIdle({ clock, memory }: ReclaimComponents): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < PERIOD_MS; waitedMs += WINDOW_MS) {
    const before = memory.cpuMs();
    const windowMs = untilNextTick(clock, WINDOW_MS);
    await sleep(clock, windowMs);
    if (memory.cpuMs() - before < IDLE_SHARE * windowMs) return true;
  }
  return false;
}
