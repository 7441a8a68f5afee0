import { type Clock, type Timer, untilNextTick } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { LoopProbe, LoopReading } from './loop-probe.ts';

/** How often the probe is read, milliseconds: while there is work, and after so many periods without. */
const PERIOD_MS = 100;
const IDLE_PERIOD_MS = 1_000;
const IDLE_PERIODS = 10;
/** A period is one without work if everybody was served within this time. */
const IDLE_DELAY_MS = 25;
/** The event loop is not to serve nobody for longer than this. */
const STALL_MS = 50;
/** Stretches are told at most this often. */
const LOG_INTERVAL_MS = 1_000;
/** Names of works that are kept for one period. */
const JOBS_MAX = 16;

/** What one period was like. Times are milliseconds. */
export interface LoopPeriod {
  /** The longest time for which nobody was served. */
  readonly longestMs: number;
  /** The part of it that was neither a wait for a processor nor the collector's. */
  readonly workMs: number;
  /** The longest pause of the garbage collector. */
  readonly gcMs: number;
  /** Why it took so long; undefined while it did not. */
  readonly cause: 'work' | 'gc' | 'processor' | undefined;
}

export interface EventLoopWatchComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly probe: LoopProbe;
  /** Told of each period, and what the probe read in it. */
  readonly onPeriod: (period: LoopPeriod, reading: LoopReading) => void;
}

/**
 * Watches over the event loop: whoever works for too long at a stretch delays heartbeats, and with
 * them everybody's belief that this manager is alive.
 */
export class EventLoopWatch implements Startable {
  readonly #components: EventLoopWatchComponents;
  #jobs = new Set<string>();
  #timer: Timer | undefined;
  #idlePeriods = 0;
  #quietUntil = Number.NEGATIVE_INFINITY;

  constructor(components: EventLoopWatchComponents) {
    this.#components = components;
  }

  async start(): Promise<void> {
    this.#components.probe.start();
    this.#components.probe.read(0);
    this.#arm();
  }

  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#components.probe.stop();
  }

  /** Something that may take long begins: it is named if this period turns out to be a bad one. */
  note(what: string): void {
    if (this.#jobs.size < JOBS_MAX) this.#jobs.add(what);
    if (!this.#timer || !this.#isIdle) return;
    this.#idlePeriods = 0;
    this.#timer.cancel();
    this.#arm();
  }

  get #isIdle(): boolean {
    return this.#idlePeriods >= IDLE_PERIODS;
  }

  #arm(): void {
    const { clock } = this.#components;
    const waitMs = untilNextTick(clock, this.#isIdle ? IDLE_PERIOD_MS : PERIOD_MS);
    const dueAt = clock.monotonic() + waitMs;
    this.#timer = clock.setTimer(waitMs, () => {
      this.#look(clock.monotonic() - dueAt);
      this.#arm();
    });
  }

  #look(lateMs: number): void {
    const { probe, onPeriod } = this.#components;
    const reading = probe.read(lateMs);
    const period = classifyPeriod(reading);
    onPeriod(period, reading);
    this.#idlePeriods = period.longestMs < IDLE_DELAY_MS ? this.#idlePeriods + 1 : 0;
    if (period.cause) this.#logStall(period);
    if (this.#jobs.size > 0) this.#jobs = new Set();
  }

  #logStall({ longestMs, workMs, gcMs, cause }: LoopPeriod): void {
    const { clock, logger } = this.#components;
    if (clock.monotonic() < this.#quietUntil) return;
    this.#quietUntil = clock.monotonic() + LOG_INTERVAL_MS;
    const details = {
      ms: Math.round(longestMs),
      workMs: Math.round(workMs),
      gcMs: Math.round(gcMs),
      works: [...this.#jobs],
    };
    const message = 'the event loop stalled';
    // Nothing that could be done about it here.
    if (cause === 'processor') logger.debug(details, message);
    else logger.warn(details, message);
  }
}

/** The wait for a processor is that of the whole period, so the work may come out a little too short. */
export function classifyPeriod({ longestMs, gcPauses, waitedMs }: LoopReading): LoopPeriod {
  const gcMs = Math.max(0, ...gcPauses.map(({ ms }) => ms));
  const ownMs = Math.max(0, longestMs - waitedMs);
  const workMs = Math.max(0, ownMs - gcMs);
  return { longestMs, workMs, gcMs, cause: causeOf(longestMs, ownMs, workMs) };
}

function causeOf(longestMs: number, ownMs: number, workMs: number): LoopPeriod['cause'] {
  if (longestMs <= STALL_MS) return undefined;
  if (ownMs <= STALL_MS) return 'processor';
  return workMs <= STALL_MS ? 'gc' : 'work';
}
