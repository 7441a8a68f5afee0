import { type Clock, sleep } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { SwarmError } from '../../common/base/errors.ts';

/** A leader answers within a heartbeat; without one there is no point in waiting longer. */
const LIMIT_MS = 1_000;
const PAUSE_MS = 200;

export interface CatchUpComponents {
  readonly clock: Clock;
  /** Undefined until this manager is a Raft member. */
  readonly consensus: () => { readIndex(signal?: AbortSignal): Promise<unknown> } | undefined;
}

/**
 * Linearizable reads for callers of whom anybody may send any number: all who came while the last one
 * was under way, or within 200 ms of its beginning, share the next.
 */
export class CatchUp {
  readonly #components: CatchUpComponents;
  #startedAt = Number.NEGATIVE_INFINITY;
  #next: Promise<void> | undefined;
  #current: Promise<unknown> = Promise.resolve();

  constructor(components: CatchUpComponents) {
    this.#components = components;
  }

  /**
   * Resolves when the store of this manager has all that was committed before this call. Rejects when
   * there is no leader who says so within a second.
   */
  run(): Promise<void> {
    this.#next ??= this.#after(this.#current);
    return this.#next;
  }

  async #after(last: Promise<unknown>): Promise<void> {
    const { clock } = this.#components;
    await last;
    const pause = this.#startedAt + PAUSE_MS - clock.monotonic();
    if (pause > 0) await sleep(clock, pause);
    this.#startedAt = clock.monotonic();
    // Whoever comes from here on may have been told of something newer.
    this.#next = undefined;
    const read = this.#read();
    this.#current = read.catch(() => undefined);
    return read;
  }

  async #read(): Promise<void> {
    const { clock, consensus } = this.#components;
    const late = () => new SwarmError('SWM_TIMEOUT', 'the leader does not answer');
    await within(clock, { ms: LIMIT_MS, late }, async (signal) => {
      const running = consensus();
      if (!running) throw new SwarmError('SWM_UNAVAILABLE', 'this manager is starting');
      await running.readIndex(signal);
    });
  }
}
