import { backoffMs } from '../../../common/async/backoff.ts';
import type { Random } from '../../../common/base/random.ts';
import { REGISTRATION_BACKOFF_MAX_MS } from '../../../common/system/grpc/options.ts';

const BASE_MS = 100;
/** About what a TLS handshake costs a manager. */
const MS_PER_NODE = 3;

/**
 * Time between attempts to get a session: the bound grows from 100 ms to 3 s, and the delay is
 * uniform below it, so that the agents of a cluster do not come back all at once.
 */
export class Backoff {
  readonly #random: Random;
  #firstBoundMs = BASE_MS;
  #failures = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** The next delay, milliseconds. */
  next(): number {
    // The offset makes small bounds grow faster: 100, 300, 700 ms.
    const initialMs = this.#firstBoundMs + BASE_MS;
    const maxMs = REGISTRATION_BACKOFF_MAX_MS + BASE_MS;
    return this.#random.float() * (backoffMs({ initialMs, maxMs }, ++this.#failures) - BASE_MS);
  }

  reset(): void {
    this.#failures = 0;
    this.#firstBoundMs = BASE_MS;
  }

  /**
   * For a failure that all nodes may see at once: starts at a bound that grows with the cluster, but
   * stays within the node's grace period, in case the leader is still the same.
   */
  spread(nodes: number, heartbeatPeriodMs: number): void {
    this.#failures = 0;
    this.#firstBoundMs = Math.max(BASE_MS, Math.min(MS_PER_NODE * nodes, heartbeatPeriodMs / 2));
  }
}
