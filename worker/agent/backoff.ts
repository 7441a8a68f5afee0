import { REGISTRATION_BACKOFF_MAX_MS } from '../../common/grpc/options.ts';
import type { Random } from '../../common/random.ts';

const BASE_MS = 100;
/** About what a TLS handshake costs a manager. */
const MS_PER_NODE = 3;

/**
 * Time between attempts to get a session: the bound grows from 100 ms to 3 s, and the delay is
 * uniform below it, so that the agents of a cluster do not come back all at once.
 */
export class Backoff {
  readonly #random: Random;
  #boundMs = BASE_MS;

  constructor(random: Random) {
    this.#random = random;
  }

  /** The next delay, milliseconds. */
  next(): number {
    const boundMs = Math.min(REGISTRATION_BACKOFF_MAX_MS, this.#boundMs);
    this.#boundMs = BASE_MS + 2 * boundMs;
    return this.#random.float() * boundMs;
  }

  reset(): void {
    this.#boundMs = BASE_MS;
  }

  /**
   * For a failure that all nodes may see at once: starts at a bound that grows with the cluster, but
   * stays within the node's grace period, in case the leader is still the same.
   */
  spread(nodes: number, heartbeatPeriodMs: number): void {
    this.#boundMs = Math.max(BASE_MS, Math.min(MS_PER_NODE * nodes, heartbeatPeriodMs / 2));
  }
}
