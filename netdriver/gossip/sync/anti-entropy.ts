import type { Clock } from '../../../common/async/clock.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { SyncRequest, SyncResponse, type SyncSummary } from '../../../proto/gen/swarm/gossip.ts';
import type { FailureDetector } from '../liveness/failure-detector.ts';
import type { Prober } from '../liveness/prober.ts';
import { hashOf } from '../tables/entry.ts';
import type { Buckets } from '../tables/hash-tree.ts';
import type { Intake } from '../tables/intake.ts';
import type { Announcement, NetworkMembership } from '../tables/network-membership.ts';
import type { Tables } from '../tables/tables.ts';
import type { Requests } from '../transport/requests.ts';
import type { FirstSyncs } from './first-syncs.ts';
import type { SyncRelay } from './sync-relay.ts';
import { diffOf, type SyncScope, scopeOf, summarize } from './sync-summary.ts';

const GOODBYE_TIMEOUT_MS = 1_000;
/** Who does not answer by then is left out: rows of a node can be had from others too. */
const FETCH_TIMEOUT_MS = 500;
/** What others may ask for, in requests for this node's own rows: some whenever they join a network. */
const REQUESTS = { burst: 150, perSecond: 6 };
const EXCHANGE_COST = 3;
const SUMMARY_COST = 0.5;

export interface AntiEntropyComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly membership: NetworkMembership;
  readonly tables: Tables;
  readonly intake: Intake;
  readonly firstSyncs: FirstSyncs;
  readonly requests: Requests;
  readonly relay: SyncRelay;
  readonly detector: Pick<FailureDetector, 'down' | 'relayOf'>;
  readonly prober: Pick<Prober, 'compareVerdicts'>;
}

/** Exchanges after which two nodes have each other's entries: hashes, digests where those differ, then entries. */
export class AntiEntropy {
  readonly #parts: AntiEntropyComponents;
  readonly #rateLimit: TokenBuckets;
  /** Exchanges under way; true when another one is to follow. */
  readonly #running = new Map<string, boolean>();

  constructor(components: AntiEntropyComponents) {
    this.#parts = components;
    this.#rateLimit = new TokenBuckets(components.clock, REQUESTS);
  }

  keep(nodeIds: ReadonlySet<string>): void {
    this.#rateLimit.keep(nodeIds);
  }

  /** Their digest, the rows we lack, the rows they lack. One exchange with a node at a time. */
  syncWith(nodeId: string): void {
    if (this.#running.has(nodeId)) {
      this.#running.set(nodeId, true);
      return;
    }
    this.#running.set(nodeId, false);
    this.#exchange(nodeId)
      .catch((error: unknown) => {
        this.#parts.logger.debug({ nodeId, error: errorMessage(error) }, 'gossip sync failed');
      })
      .finally(() => {
        const again = this.#running.get(nodeId);
        this.#running.delete(nodeId);
        if (again) this.syncWith(nodeId);
      });
  }

  /**
   * Learns what a node says today that was away. It may not have all that it had: what it lacks it takes
   * back when it is shown it, and the second time it says so. Never rejects.
   */
  async catchUp(nodeId: string, { wasDown = false } = {}): Promise<void> {
    try {
      await this.#exchange(nodeId, { wasDown });
      await this.#exchange(nodeId);
    } catch (error) {
      this.#parts.logger.debug({ nodeId, error: errorMessage(error) }, 'gossip sync failed');
    }
  }

  /** Gets rows of the network from their owners, which saves the proof that each is its owner's. */
  async fetch(networkId: string, owners: readonly string[]): Promise<void> {
    const { intake, relay, tables } = this.#parts;
    const networks = tables.digest([networkId]);
    const asked = owners.map(async (nodeId) => {
      const answer = await relay.ask(nodeId, { networks, ownOnly: true }, FETCH_TIMEOUT_MS);
      await intake.rows(answer.from, answer.rows);
    });
    await Promise.allSettled(asked);
  }

  /** Throws when the node asks too often. */
  async answer(from: string, request: SyncRequest): Promise<Uint8Array> {
    const { membership, intake, relay, tables } = this.#parts;
    if (request.targets.length > 0) return relay.forward(from, request);
    if (request.summary) return this.#answerSummary(from, request.summary);
    const cost = request.ownOnly ? 1 : EXCHANGE_COST;
    if (request.push || request.hops > 0) relay.charge(from, request);
    else if (!this.#rateLimit.spend(from, cost)) throw new Error('sync rate limit exceeded');
    await intake.statements(from, request.members);
    await intake.rows(from, request.rows);
    if (request.push) return new Uint8Array();
    const told = new Set(request.members.map((sealed) => sealed.length >= 4 && hashOf(sealed)));
    const isPull = request.rows.length === 0 && !request.leaving;
    const buckets = bucketsOf(request);
    const known = isPull ? membership.inBuckets(buckets) : [];
    const news = known.filter(({ sealed }) => !told.has(hashOf(sealed)));
    const { more, rows } = tables.missingIn(request.networks, {
      ownOnly: request.ownOnly,
      buckets,
    });
    const asked = request.ownOnly ? [] : request.networks.map((network) => network.networkId);
    return SyncResponse.encode({
      members: news.map(({ sealed }) => sealed),
      networks: tables.digest(asked, buckets),
      rows: await intake.provable(rows),
      more,
    }).finish();
  }

  /**
   * Told to each peer by request: a message published on the way out might not leave any more. `self`
   * has no network any more, which voids all rows of this node.
   */
  async sayGoodbye(self: Announcement, peers: readonly string[]): Promise<void> {
    const request = SyncRequest.create({ members: [self.sealed], leaving: true });
    const data = SyncRequest.encode(request).finish();
    const { requests } = this.#parts;
    await Promise.allSettled(
      peers.map((peer) => requests.send(peer, '/swarm/sync/1', data, GOODBYE_TIMEOUT_MS)),
    );
  }

  #answerSummary(from: string, summary: SyncSummary): Uint8Array {
    if (!this.#rateLimit.spend(from, SUMMARY_COST)) throw new Error('sync rate limit exceeded');
    const diff = { trees: diffOf(this.#parts, summary), down: [...this.#parts.detector.down] };
    return SyncResponse.encode({ members: [], networks: [], rows: [], more: false, diff }).finish();
  }

  async #exchange(nodeId: string, { wasDown = false } = {}): Promise<void> {
    const { firstSyncs, intake, membership, relay, tables } = this.#parts;
    const joined = tables.joined();
    const scope = await this.#compare(nodeId, wasDown);
    if (!scope) return firstSyncs.synced(joined);
    const buckets = bucketsOf(scope);
    let answer: SyncResponse & { readonly from: string };
    let news: number;
    do {
      const members = membership.inBuckets(buckets).map(({ sealed }) => sealed);
      const networks = tables.digest(scope.networkIds, buckets);
      answer = await relay.ask(nodeId, { members, networks, buckets: scope.buckets });
      await intake.statements(answer.from, answer.members);
      news = await intake.rows(answer.from, answer.rows);
    } while (answer.more && news > 0);
    firstSyncs.synced(joined);
    const { rows } = tables.missingIn(answer.networks, { ownOnly: false, buckets });
    if (rows.length > 0) await relay.ask(nodeId, { rows: await intake.provable(rows) });
  }

  /** Undefined if the peer has the same entries. Relays and release 0.1.0 know only full exchanges. */
  async #compare(nodeId: string, wasDown: boolean): Promise<SyncScope | undefined> {
    const { detector, prober, relay, tables } = this.#parts;
    if (detector.relayOf(nodeId)) return { networkIds: tables.joined(), buckets: [] };
    // With `ownOnly`, a node that ignores the summary charges the least.
    const request = { summary: summarize(this.#parts), wasDown, ownOnly: true };
    const { diff } = await relay.ask(nodeId, request);
    if (!diff) return { networkIds: tables.joined(), buckets: [] };
    prober.compareVerdicts(diff.down, nodeId);
    return scopeOf(this.#parts, diff);
  }
}

function bucketsOf({ buckets }: { readonly buckets: readonly number[] }): Buckets {
  return buckets.length > 0 ? new Set(buckets) : undefined;
}
