import {
  constants,
  type PerformanceEntry,
  PerformanceObserver,
  performance,
} from 'node:perf_hooks';
import { PolledFile } from '../../common/system/storage/polled-file.ts';

/** What happened to the event loop between two readings. Times are milliseconds. */
export interface LoopReading {
  /** The longest time for which it served nobody. */
  readonly longestMs: number;
  readonly gcPauses: readonly GcPause[];
  /**
   * How long, all in all, its thread could have run and no processor was free, or the machine itself
   * was not run by its host. 0 where the kernel does not tell.
   */
  readonly waitedMs: number;
}

export interface GcPause {
  readonly kind: 'minor' | 'major' | 'incremental' | 'weak';
  readonly ms: number;
}

export interface LoopProbe {
  start(): void;
  stop(): void;
  /** What happened since the last call, which is `lateMs` later than it was to be. */
  read(lateMs: number): LoopReading;
}

const GC_KINDS = new Map<number, GcPause['kind']>([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weak'],
]);

/** While turns are shorter, the kernel is asked for waits only so often, milliseconds. */
const SHORT_MS = 25;
const IDLE_MS = 900;

/**
 * The event loop of this process. Node's own `monitorEventLoopDelay` wakes it up hundreds of times a
 * second, which costs more than all else that a daemon does at rest; this takes part in turns that are
 * made anyway.
 */
export class NodeLoopProbe implements LoopProbe {
  readonly #observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      // The types do not know what entries of the garbage collector have.
      const { detail } = entry as PerformanceEntry & { detail: { kind: number } };
      this.#pauses.push({ kind: GC_KINDS.get(detail.kind) ?? 'minor', ms: entry.duration });
    }
  });
  #pauses: GcPause[] = [];
  #waitedMs = cpuWaitMs();
  #askedAt = 0;
  #turn: NodeJS.Immediate | undefined;
  /** When the last turn ended, and how long the loop had been idle by then. */
  #endedAt = 0;
  #idleMs = 0;
  #longestMs = 0;

  start(): void {
    this.#onTurn();
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  stop(): void {
    clearImmediate(this.#turn);
    this.#observer.disconnect();
  }

  read(lateMs: number): LoopReading {
    // A loop that waits for a processor believes that it has nothing to do.
    const longestMs = Math.max(this.#longestMs, lateMs);
    this.#longestMs = 0;
    const gcPauses = this.#pauses;
    this.#pauses = [];
    return { longestMs, gcPauses, waitedMs: this.#waitedSince(longestMs) };
  }

  #onTurn(): void {
    // Without `unref` there would always be another turn to make.
    this.#turn = setImmediate(() => this.#onTurn()).unref();
    const now = performance.now();
    const idle = performance.nodeTiming.idleTime;
    const busyMs = now - this.#endedAt - (idle - this.#idleMs);
    if (this.#endedAt > 0) this.#longestMs = Math.max(this.#longestMs, busyMs);
    this.#endedAt = now;
    this.#idleMs = idle;
  }

  #waitedSince(longestMs: number): number {
    const now = performance.now();
    if (longestMs < SHORT_MS && now - this.#askedAt < IDLE_MS) return 0;
    this.#askedAt = now;
    const before = this.#waitedMs;
    this.#waitedMs = cpuWaitMs();
    return this.#waitedMs - before;
  }
}

/** Milliseconds of one unit of /proc/stat: USER_HZ is 100 on every Linux that Node runs on. */
const TICK_MS = 10;
const SCHEDSTAT = new PolledFile('/proc/self/schedstat');
const STAT = new PolledFile('/proc/stat');

/** Since the thread and the machine began. */
function cpuWaitMs(): number {
  // Time on a run queue, see Documentation/scheduler/sched-stats of Linux; of the main thread.
  const queuedNs = Number(SCHEDSTAT.read().split(' ')[1] ?? 0);
  // The first line sums up all processors: cpu, user, nice, system, idle, iowait, irq, softirq, steal.
  const stolen = Number(STAT.read().split('\n', 1)[0]?.split(/ +/)[8] ?? 0);
  return queuedNs / 1e6 + stolen * TICK_MS;
}
