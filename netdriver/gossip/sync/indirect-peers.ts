import type { Clock } from '../../../common/async/clock.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { BLOCKED_PEERS_MAX } from '../constants.ts';
import type { FailureDetector } from '../liveness/failure-detector.ts';
import type { NetworkMembership } from '../tables/network-membership.ts';
import type { Publication } from '../tables/outbox.ts';
import type { GossipTransport } from '../transport/transport.ts';
import type { SyncRelay } from './sync-relay.ts';

/**
 * A gossipsub connection that a new firewall rule blocks hangs for seconds before it is noticed, and a small
 * topic has no other path. Its members therefore get pushes too, well within any release's rate limit.
 */
const SMALL_NETWORK_NODES = 4;
const REDUNDANT_PUSHES = { burst: 30, perSecond: 2 };

export interface IndirectPeersComponents {
  readonly clock: Clock;
  readonly detector: FailureDetector;
  readonly membership: NetworkMembership;
  readonly relay: SyncRelay;
  readonly transport: Pick<GossipTransport, 'hasPubsub' | 'isConnected'>;
}

/** Pushes this node's changes to the live peers that gossipsub may not reach, and tracks those peers. */
export class IndirectPeers {
  readonly #parts: IndirectPeersComponents;
  readonly #selfId: string;
  readonly #redundant: TokenBuckets;
  #lastReview: ReadonlySet<string> = new Set();
  #blocked: readonly string[] = [];

  constructor(components: IndirectPeersComponents, init: { readonly selfId: string }) {
    this.#parts = components;
    this.#selfId = init.selfId;
    this.#redundant = new TokenBuckets(components.clock, REDUNDANT_PUSHES);
  }

  /** The peers that were indirect in the last two reviews. */
  get blocked(): readonly string[] {
    return this.#blocked;
  }

  keep(nodeIds: ReadonlySet<string>): void {
    this.#redundant.keep(nodeIds);
  }

  /** Returns true if `blocked` changed. */
  review(): boolean {
    const now = this.#all();
    const before = this.#blocked;
    const lasting = now.filter((nodeId) => this.#lastReview.has(nodeId));
    this.#blocked = lasting.sort().slice(0, BLOCKED_PEERS_MAX);
    this.#lastReview = new Set(now);
    return before.join() !== this.#blocked.join();
  }

  push({ members = [], networkId, rows = [] }: Publication): void {
    if (members.length + rows.length === 0) return;
    const targets = networkId === undefined ? this.#all() : this.#targetsOn(networkId);
    this.#parts.relay.push(targets, { hops: 0, members, rows });
  }

  #targetsOn(networkId: string): string[] {
    const { detector, membership, transport } = this.#parts;
    const nodeIds = membership.of(networkId);
    const isSmall = nodeIds.length <= SMALL_NETWORK_NODES;
    return nodeIds.filter((nodeId) => {
      if (nodeId === this.#selfId || !detector.isAlive(nodeId)) return false;
      if (this.#isIndirect(nodeId)) return true;
      return isSmall && transport.isConnected(nodeId) && this.#redundant.spend(nodeId);
    });
  }

  #all(): string[] {
    const { detector } = this.#parts;
    const peers = new Set([...detector.neighbours, ...detector.relayedPeers]);
    return [...peers].filter((nodeId) => detector.isAlive(nodeId) && this.#isIndirect(nodeId));
  }

  #isIndirect(nodeId: string): boolean {
    const { detector, transport } = this.#parts;
    if (detector.relayOf(nodeId) !== undefined) return true;
    if (!detector.isNeighbour(nodeId)) return false;
    return transport.isConnected(nodeId) && !transport.hasPubsub(nodeId);
  }
}
