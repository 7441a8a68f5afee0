import type { Clock } from './clock.ts';

interface Bucket {
  left: number;
  at: number;
}

export interface Rate {
  /** The bucket's capacity. */
  readonly burst: number;
  readonly perSecond: number;
}

/** A rate limit with one token bucket per key, such as a node ID. */
export class TokenBuckets {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #rate: Rate;
  readonly #buckets = new Map<string, Bucket>();

  constructor(clock: Pick<Clock, 'monotonic'>, rate: Rate) {
    this.#clock = clock;
    this.#rate = rate;
  }

  has(key: string, cost = 1): boolean {
    return this.left(key) >= cost;
  }

  /** Returns false, and spends nothing, if the bucket has too few tokens. */
  spend(key: string, cost = 1): boolean {
    const left = this.left(key);
    if (left < cost) return false;
    this.#buckets.set(key, { left: left - cost, at: this.#clock.monotonic() });
    return true;
  }

  keep(keys: ReadonlySet<string>): void {
    for (const key of this.#buckets.keys()) if (!keys.has(key)) this.#buckets.delete(key);
  }

  left(key: string): number {
    const bucket = this.#buckets.get(key);
    if (!bucket) return this.#rate.burst;
    const seconds = (this.#clock.monotonic() - bucket.at) / 1_000;
    return Math.min(this.#rate.burst, bucket.left + seconds * this.#rate.perSecond);
  }
}
