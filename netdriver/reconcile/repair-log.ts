import type { Clock } from '../../common/async/clock.ts';
import type { Repair } from './reconciler.ts';

const KEPT_MS = 600_000;
const KEPT_MAX = 200;
/** What was repaired in this time is counted. */
const COUNTED_MS = 60_000;

/** Something that was not as it was made, and is again. */
export interface RepairedDrift extends Pick<Repair, 'netns' | 'what'> {
  /** Since the last time. */
  readonly agoMs: number;
  /** In the last minute. */
  readonly times: number;
}

/** The last repairs, for whoever asks why something did not work a moment ago. */
export class RepairLog {
  readonly #clock: Clock;
  #entries: { readonly at: number; readonly repair: Repair }[] = [];

  constructor(components: { clock: Clock }) {
    this.#clock = components.clock;
  }

  add(repair: Repair): void {
    this.#entries = [...this.#entries.slice(1 - KEPT_MAX), { at: this.#clock.monotonic(), repair }];
  }

  /** The latest first. */
  recent(): RepairedDrift[] {
    const now = this.#clock.monotonic();
    const found = new Map<string, RepairedDrift>();
    for (const { at, repair } of [...this.#entries].reverse()) {
      const { netns, what } = repair;
      const agoMs = now - at;
      if (agoMs >= KEPT_MS) break;
      const key = `${netns} ${what}`;
      const { times = 0, ...last } = found.get(key) ?? { netns, what, agoMs };
      found.set(key, { ...last, times: times + (agoMs < COUNTED_MS ? 1 : 0) });
    }
    return [...found.values()];
  }
}
