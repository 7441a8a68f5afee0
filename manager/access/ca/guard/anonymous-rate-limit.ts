import type { Clock } from '../../../../common/async/clock.ts';
import { TokenBuckets } from '../../../../common/async/token-bucket.ts';
import { networkOf } from '../../../rpc/caller-network.ts';
import { RetryLater } from './retry-later.ts';

/** Limits on calls without a client certificate, per source address. */
export interface AnonymousLimits {
  /** Token bucket size, in calls. A join makes two. */
  readonly burst: number;
  readonly perSecond: number;
  /** Concurrent calls. */
  readonly open: number;
}

/** Lets 100 machines behind one address join at once, and 10 more each second. */
export const ANONYMOUS_LIMITS: AnonymousLimits = { burst: 250, perSecond: 20, open: 100 };

/** Addresses tracked separately; all further addresses share one bucket. */
const ADDRESSES_MAX = 4096;
const OTHERS = 'others';
const PRUNE_MS = 1_000;

/** Rate-limits anonymous calls by source address, so that they cannot overload a manager. */
export class AnonymousRateLimit {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #limits: AnonymousLimits;
  readonly #buckets: TokenBuckets;
  /** Concurrent calls, for each key that has a bucket. */
  readonly #open = new Map<string, { calls: number }>();
  #prunedAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonic'>, limits = ANONYMOUS_LIMITS) {
    this.#clock = clock;
    this.#limits = limits;
    this.#buckets = new TokenBuckets(clock, limits);
  }

  /**
   * Admits a call from the IP address `addr`. Returns a function to call when it ends. Throws
   * `RetryLater` above a limit.
   */
  enter(addr: string): () => void {
    const key = this.#keyOf(networkOf(addr));
    const open = this.#open.get(key) ?? { calls: 0 };
    this.#open.set(key, open);
    if (open.calls >= this.#limits.open) throw tooMany(1_000);
    const missing = 1 - this.#buckets.left(key);
    if (!this.#buckets.spend(key)) throw tooMany((missing / this.#limits.perSecond) * 1000);
    open.calls++;
    let isOver = false;
    return () => {
      if (!isOver) open.calls--;
      isOver = true;
    };
  }

  #keyOf(network: string): string {
    if (this.#open.has(network)) return network;
    if (this.#open.size >= ADDRESSES_MAX) this.#prune(this.#clock.monotonic());
    return this.#open.size < ADDRESSES_MAX ? network : OTHERS;
  }

  /** Drops idle buckets, which are equivalent to new ones. */
  #prune(now: number): void {
    if (now - this.#prunedAt < PRUNE_MS) return;
    this.#prunedAt = now;
    for (const [key, { calls }] of this.#open) {
      if (calls === 0 && this.#buckets.has(key, this.#limits.burst)) this.#open.delete(key);
    }
    this.#buckets.keep(new Set(this.#open.keys()));
  }
}

function tooMany(retryMs: number): RetryLater {
  const message = 'too many unauthenticated requests from this address';
  return new RetryLater(message, retryMs);
}
