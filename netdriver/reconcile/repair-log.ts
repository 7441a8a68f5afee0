import type { Clock } from '../../common/async/clock.ts';
import type { Repair } from './reconciler.ts';

const KEPT_MS = 600_000;
const KEPT_MAX = 200;
/** The window for counting repeated repairs. */
const COUNTED_MS = 60_000;

/** Drift that was repaired recently. */
export interface RepairedDrift extends Pick<Repair, 'netns' | 'what'> {
  /** Time since the latest repair. */
  readonly agoMs: number;
  /** The number of repairs in the last minute. */
  readonly times: number;
}

/** Recent repairs, which let diagnostics explain a transient failure. */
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
