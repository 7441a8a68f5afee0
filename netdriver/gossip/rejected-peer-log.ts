import type { Clock } from '../../common/async/clock.ts';
import type { Logger } from '../../common/logger.ts';

/** So long an address is not mentioned again. */
const FORGET_MS = 60 * 60_000;
const ADDRESSES_MAX = 1_000;
/** A node that has just joined dials others before they have heard of it. */
const JOINING_MS = 60_000;

interface Sighting {
  readonly at: number;
  isWritten: boolean;
}

/** Writes one line for each address from which somebody tries to get in who is no member. */
export class RejectedPeerLog {
  readonly #components: { readonly clock: Clock; readonly logger: Logger };
  readonly #sightings = new Map<string, Sighting>();

  constructor(components: { readonly clock: Clock; readonly logger: Logger }) {
    this.#components = components;
  }

  /** With a peer id, it behaves as nodes do, and may become a member yet. */
  report(address: string, peerId: string | undefined): void {
    const now = this.#components.clock.monotonic();
    const [first] = this.#sightings.values();
    if (first && now - first.at > FORGET_MS) this.#sightings.clear();
    const sighting = this.#sightings.get(address) ?? { at: now, isWritten: false };
    if (this.#sightings.size < ADDRESSES_MAX) this.#sightings.set(address, sighting);
    if (!this.#sightings.has(address)) return;
    if (sighting.isWritten || (peerId && now - sighting.at < JOINING_MS)) return;
    sighting.isWritten = true;
    const why = peerId ? 'its key does not belong to a swarm member' : 'protocol handshake failed';
    this.#components.logger.warn({ address }, `rejected a connection on the gossip port: ${why}`);
  }
}
