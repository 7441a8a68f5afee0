import type { Clock } from '../../common/async/clock.ts';

interface Bucket {
  left: number;
  at: number;
}

export interface Rate {
  /** The bucket's capacity. */
  readonly burst: number;
  readonly perSecond: number;
}

/** Rate limits other nodes with one token bucket each. */
export class TokenBuckets {
  readonly #clock: Clock;
  readonly #rate: Rate;
  readonly #buckets = new Map<string, Bucket>();

  constructor(clock: Clock, rate: Rate) {
    this.#clock = clock;
    this.#rate = rate;
  }

  has(nodeId: string, cost = 1): boolean {
    return this.#left(nodeId) >= cost;
  }

  /** Returns false, and spends nothing, if the node has too few tokens. */
  spend(nodeId: string, cost = 1): boolean {
    const left = this.#left(nodeId);
    if (left < cost) return false;
    this.#buckets.set(nodeId, { left: left - cost, at: this.#clock.monotonic() });
    return true;
  }

  keep(nodeIds: ReadonlySet<string>): void {
    for (const nodeId of this.#buckets.keys())
      if (!nodeIds.has(nodeId)) this.#buckets.delete(nodeId);
  }

  #left(nodeId: string): number {
    const bucket = this.#buckets.get(nodeId);
    if (!bucket) return this.#rate.burst;
    const seconds = (this.#clock.monotonic() - bucket.at) / 1_000;
    return Math.min(this.#rate.burst, bucket.left + seconds * this.#rate.perSecond);
  }
}
