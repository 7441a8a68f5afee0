import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';

/** Keeps a timeout that is almost over from polling through a pause. */
const MIN_EXTENSION_MS = 50;

/** How long snapshots have frozen a container. Its timeouts do not count that time. */
export class FrozenTime {
  #pastMs = 0;
  #since: number | undefined;

  /** Returns the function to call after the thaw. */
  begin(clock: Clock): () => void {
    this.#since = clock.monotonic();
    return () => {
      this.#pastMs = this.totalMs(clock);
      this.#since = undefined;
    };
  }

  totalMs(clock: Clock): number {
    return this.#pastMs + (this.#since === undefined ? 0 : clock.monotonic() - this.#since);
  }

  /** Like `endsWithin`, extended by the time that the container is frozen meanwhile. */
  async endsWithin(
    clock: Clock,
    ms: number,
    work: Promise<unknown>,
    signal?: AbortSignal,
  ): Promise<boolean> {
    for (let leftMs = ms; ; ) {
      const before = this.totalMs(clock);
      if (await endsWithin(clock, leftMs, work, signal)) return true;
      const frozenMs = this.totalMs(clock) - before;
      if (frozenMs === 0 || signal?.aborted) return false;
      leftMs = Math.max(frozenMs, MIN_EXTENSION_MS);
    }
  }
}
