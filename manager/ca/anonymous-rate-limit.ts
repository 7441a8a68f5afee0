import type { Clock } from '../../common/async/clock.ts';
import { networkOf } from '../rpc/caller-network.ts';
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

interface Account {
  calls: number;
  /** When `calls` was last updated, in monotonic milliseconds. */
  at: number;
  open: number;
}

/** Rate-limits anonymous calls by source address, so that they cannot overload a manager. */
export class AnonymousRateLimit {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #limits: AnonymousLimits;
  readonly #accounts = new Map<string, Account>();
  #prunedAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonic'>, limits = ANONYMOUS_LIMITS) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /**
   * Admits a call from the IP address `addr`. Returns a function to call when it ends. Throws
   * `RetryLater` above a limit.
   */
  enter(addr: string): () => void {
    const now = this.#clock.monotonic();
    const account = this.#accountOf(networkOf(addr), now);
    const { burst, perSecond, open } = this.#limits;
    account.calls = Math.max(0, account.calls - ((now - account.at) * perSecond) / 1000);
    account.at = now;
    if (account.open >= open) throw tooMany(1_000);
    if (account.calls + 1 > burst) throw tooMany(((account.calls + 1 - burst) / perSecond) * 1000);
    account.calls++;
    account.open++;
    let isOver = false;
    return () => {
      if (!isOver) account.open--;
      isOver = true;
    };
  }

  #accountOf(network: string, now: number): Account {
    const known = this.#accounts.get(network);
    if (known) return known;
    if (this.#accounts.size >= ADDRESSES_MAX) this.#prune(now);
    const key = this.#accounts.size < ADDRESSES_MAX ? network : OTHERS;
    const account = this.#accounts.get(key) ?? { calls: 0, at: now, open: 0 };
    this.#accounts.set(key, account);
    return account;
  }

  /** Drops idle buckets, which are equivalent to new ones. */
  #prune(now: number): void {
    if (now - this.#prunedAt < PRUNE_MS) return;
    this.#prunedAt = now;
    for (const [key, { calls, at, open }] of this.#accounts) {
      const isIdle = open === 0 && (now - at) * this.#limits.perSecond >= calls * 1000;
      if (isIdle) this.#accounts.delete(key);
    }
  }
}

function tooMany(retryMs: number): RetryLater {
  const message = 'too many unauthenticated requests from this address';
  return new RetryLater(message, retryMs);
}
