import type { AlertKind } from '../../../../common/api/health/alerts.ts';
import { CLEAR_MS } from '../../../model/health/kinds.ts';
import type { Candidate } from './candidate.ts';

/** How often a condition is evaluated: it can end without a change to its object. */
const RECHECK_MS = 10_000;

export interface Decision {
  readonly start: readonly Candidate[];
  readonly end: readonly AlertKind[];
  /** When to evaluate the object again if it does not change; Infinity for never. */
  readonly next: number;
}

/**
 * Decides when the alerts of one object start and end. It lives in the leader's memory: a failover
 * restarts the hold-down times, which delays a notification and never repeats one.
 */
export class HoldDown {
  readonly #scale: number;
  /** Since when each cause of a condition has lasted, or a firing alert's condition has been gone. */
  #since = new Map<string, number>();

  /** `scale` multiplies all times. */
  constructor(scale = 1) {
    this.#scale = scale;
  }

  /** `awaitsRecovery` keeps an alert firing without a candidate. `now` is monotonic. */
  observe(
    candidates: readonly Candidate[],
    firing: readonly AlertKind[],
    awaitsRecovery: (kind: AlertKind) => boolean,
    now: number,
  ): Decision {
    const previous = this.#since;
    this.#since = new Map();
    let next = Infinity;
    const hasLasted = (key: string, ms: number) => {
      const since = previous.get(key) ?? now;
      this.#since.set(key, since);
      const due = since + ms * this.#scale;
      if (due > now) next = Math.min(next, due);
      return due <= now;
    };
    const start = candidates
      .filter(({ kind }) => !firing.includes(kind))
      .filter(({ kind, causes }) =>
        Array.from(causes, ([cause, ms]) => hasLasted(`${kind}/${cause}`, ms)).includes(true),
      );
    const end = firing
      .filter((kind) => !candidates.some((candidate) => candidate.kind === kind))
      .filter((kind) => !awaitsRecovery(kind))
      .filter((kind) => hasLasted(kind, CLEAR_MS[kind]));
    if (candidates.length + firing.length > end.length) {
      next = Math.min(next, now + RECHECK_MS * this.#scale);
    }
    return { start, end, next };
  }
}
