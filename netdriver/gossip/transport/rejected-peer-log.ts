import type { Clock } from '../../../common/async/clock.ts';
import type { Logger } from '../../../common/log/logger.ts';

/** How long an address is not logged again. */
const FORGET_MS = 60 * 60_000;
const ADDRESSES_MAX = 1_000;
/** A new node dials its peers before they learn of it. */
const JOINING_MS = 60_000;

interface Rejection {
  readonly at: number;
  isWritten: boolean;
}

/** Logs one line per address for connection attempts by non-members. */
export class RejectedPeerLog {
  readonly #components: { readonly clock: Clock; readonly logger: Logger };
  readonly #rejections = new Map<string, Rejection>();

  constructor(components: { readonly clock: Clock; readonly logger: Logger }) {
    this.#components = components;
  }

  /** A peer id means that the handshake succeeded: the peer may be about to join. */
  report(address: string, peerId: string | undefined): void {
    const now = this.#components.clock.monotonic();
    const [first] = this.#rejections.values();
    if (first && now - first.at > FORGET_MS) this.#rejections.clear();
    const rejection = this.#rejections.get(address) ?? { at: now, isWritten: false };
    if (this.#rejections.size < ADDRESSES_MAX) this.#rejections.set(address, rejection);
    if (!this.#rejections.has(address)) return;
    if (rejection.isWritten || (peerId && now - rejection.at < JOINING_MS)) return;
    rejection.isWritten = true;
    const why = peerId ? 'its key does not belong to a swarm member' : 'protocol handshake failed';
    this.#components.logger.warn({ address }, `rejected a connection on the gossip port: ${why}`);
  }
}
