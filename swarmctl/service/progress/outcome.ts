// Follows the managers' answer to whether a change is over, for every command that waits.

import {
  type Judgement,
  type Outcome,
  type OutcomeQuery,
  type ServiceOutcome,
  selectedSlots,
} from '../../../common/api/health/outcome.ts';
import { FINDING_LIMITS } from '../../../common/limits/findings.ts';
import { ApiError } from '../../client/client.ts';
import { FallbackJudge, type FallbackOutcome, type Reader } from './fallback.ts';
import { describeFinding } from './findings.ts';

/** An older daemon refuses a route that it does not know to all but admins. */
const UNSUPPORTED = [403, 404, 501];

export interface Followed extends FallbackOutcome {
  /** It has failed, and for longer than the grace that the managers give it. */
  readonly isFinal: boolean;
}

export class OutcomeFollower {
  readonly #api: Reader;
  #query: OutcomeQuery;
  #fallback: FallbackJudge | undefined;
  readonly #failures = new Map<string, { readonly graceMs: number; readonly since: number }>();

  constructor(api: Reader, query: OutcomeQuery) {
    this.#api = api;
    this.#query = query;
  }

  /** One poll. `now` is monotonic. */
  async next(now = performance.now(), stableMs = this.#query.stableMs): Promise<Followed[]> {
    const services = await this.#read({ ...this.#query, stableMs }, now);
    return services.map((one) => ({ ...one, isFinal: this.#isFinal(one, now) }));
  }

  /** The failures so far are excused. */
  renewGrace(): void {
    this.#failures.clear();
  }

  async #read(query: OutcomeQuery, now: number): Promise<readonly FallbackOutcome[]> {
    if (this.#fallback) return this.#fallback.read(query, now);
    try {
      const { since, services } = await this.#api.get<Outcome>(pathOf(query));
      this.#query = { ...this.#query, since };
      return services;
    } catch (error) {
      if (!(error instanceof ApiError && UNSUPPORTED.includes(error.status))) throw error;
      this.#fallback = new FallbackJudge(this.#api);
      return this.#fallback.read(query, now);
    }
  }

  #isFinal({ id, state, reason, graceMs = 0 }: ServiceOutcome, now: number): boolean {
    if (state !== 'failed') {
      // A crashing task also runs for a moment.
      if (reason !== 'verifying') this.#failures.delete(id);
      return false;
    }
    const known = this.#failures.get(id);
    const since = known?.graceMs === graceMs ? known.since : now;
    this.#failures.set(id, { graceMs, since });
    return now - since >= graceMs;
  }
}

/** How services stand at this moment, however briefly their tasks have run. */
export function currentOutcomes(api: Reader, query: OutcomeQuery = {}): Promise<Followed[]> {
  return new OutcomeFollower(api, { ...query, stableMs: 0 }).next();
}

/** The cause, and any advice on a second line. */
export function describeCause({ cause, message, reason }: Judgement): string {
  return cause ? describeFinding(cause) : (message ?? reason);
}

function pathOf({ services = [], ...rest }: OutcomeQuery): string {
  const fits = services.length <= FINDING_LIMITS.outcomeServices.max;
  const query = new URLSearchParams();
  for (const ref of fits ? services : selectedSlots(services).keys()) query.append('service', ref);
  for (const [key, value] of Object.entries(rest))
    if (value !== undefined) query.set(key, `${value}`);
  return `/outcome?${query}`;
}
