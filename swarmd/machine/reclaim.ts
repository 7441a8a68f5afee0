import { type Clock, sleep } from '../../common/async/clock.ts';

/** The interval between idle checks, and the time that a collection gets to finish. */
const STEP_MS = 5_000;
/** The next burst of work has to grow the heap again, so memory is reclaimed at most this often. */
const PERIOD_MS = 10 * 60_000;
/** Collections drop compiled code, which a burst after a short pause would have to compile again. */
const REST_MS = 30_000;
/** The first collection ages unused code, the second drops it, and the third compacts its pages. */
const COLLECTIONS = 3;
const GROWTH_MIN_BYTES = 8 * 1024 * 1024;

export interface ProcessMemory {
  rss(): number;
  /** Compacts the heap and releases its spare pages. V8 does not report the end, hence `wait`. */
  shrinkHeap(wait: () => Promise<void>): Promise<void>;
  /** Returns malloc's free pages to the kernel. */
  trim(): Promise<void>;
}

export interface ReclaimComponents {
  readonly clock: Clock;
  readonly isIdle: () => boolean;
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
    if ((await comesToRest(components)) && memory.rss() >= reclaimedTo + GROWTH_MIN_BYTES) {
      for (let round = 0; round < COLLECTIONS; round++) {
        await memory.shrinkHeap(() => sleep(clock, STEP_MS));
      }
      await memory.trim();
      reclaimedTo = memory.rss();
    } else {
      await memory.trim();
    }
    await sleep(clock, PERIOD_MS);
  }
}

/** Resolves with false if the process has not stayed idle for `REST_MS` within a whole period. */
async function comesToRest({ clock, isIdle }: ReclaimComponents): Promise<boolean> {
  let restedMs = 0;
  for (let waitedMs = 0; waitedMs < PERIOD_MS && restedMs < REST_MS; waitedMs += STEP_MS) {
    await sleep(clock, STEP_MS);
    restedMs = isIdle() ? restedMs + STEP_MS : 0;
  }
  return restedMs >= REST_MS;
}
