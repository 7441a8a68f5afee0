import type { Clock } from '../../../common/async/clock.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { append } from '../../../common/base/group-by.ts';
import { SyncRequest, SyncResponse } from '../../../proto/gen/swarm/gossip.ts';
import { RELAY_HOPS_MAX, SYNC_TIMEOUT_MS } from '../constants.ts';
import type { FailureDetector } from '../liveness/failure-detector.ts';
import type { Intake } from '../tables/intake.ts';
import type { Requests } from '../transport/requests.ts';

/** Pushes and relayed requests by sender. Each target costs a token, and one more per TOKEN_BYTES. */
const DELIVERIES = { burst: 2_000, perSecond: 300 };
const TOKEN_BYTES = 8 * 1024;
/** A relayed exchange makes its target compute digests. */
const EXCHANGE_TOKENS = 15;

export interface SyncRelayComponents {
  readonly clock: Clock;
  readonly detector: Pick<FailureDetector, 'isAlive' | 'relayOf'>;
  readonly intake: Intake;
  readonly requests: Requests;
}

/**
 * Sends sync requests, through another node where the target has no direct path, and relays those of others.
 * A relay need not have the network. It sends the request as its own, so the target may run any release.
 */
export class SyncRelay {
  readonly #parts: SyncRelayComponents;
  readonly #rateLimit: TokenBuckets;

  constructor(components: SyncRelayComponents) {
    this.#parts = components;
    this.#rateLimit = new TokenBuckets(components.clock, DELIVERIES);
  }

  keep(nodeIds: ReadonlySet<string>): void {
    this.#rateLimit.keep(nodeIds);
  }

  /** `from` is the node that delivered the response, which is accountable for its content. */
  async ask(
    nodeId: string,
    request: Partial<SyncRequest>,
    timeoutMs = SYNC_TIMEOUT_MS,
  ): Promise<SyncResponse & { readonly from: string }> {
    const relay = this.#parts.detector.relayOf(nodeId);
    const from = relay ?? nodeId;
    const data = await this.#send(from, { ...request, targets: relay ? [nodeId] : [] }, timeoutMs);
    return { ...SyncResponse.decode(data), from };
  }

  /** Best effort, like a publication. Targets behind one relay share a request. */
  push(nodeIds: readonly string[], content: Pick<SyncRequest, 'hops' | 'members' | 'rows'>): void {
    const byRelay = new Map<string, string[]>();
    const send = (nodeId: string, targets: string[]) => {
      // With `ownOnly`, a node that does not know `push` charges the least and returns no entries.
      const request = { ...content, targets, push: true, ownOnly: true };
      this.#send(nodeId, request, SYNC_TIMEOUT_MS).catch(() => undefined);
    };
    for (const nodeId of nodeIds) {
      const relay = this.#parts.detector.relayOf(nodeId);
      if (relay) append(byRelay, relay, nodeId);
      else send(nodeId, []);
    }
    for (const [relay, targets] of byRelay) send(relay, targets);
  }

  /** Rate limits a push or a relayed request, apart from the sender's own exchanges. Throws. */
  charge(from: string, { members, push, rows, targets }: SyncRequest): void {
    const bytes = [...members, ...rows].reduce((sum, sealed) => sum + sealed.length, 0);
    const each = (push ? 1 : EXCHANGE_TOKENS) + Math.floor(bytes / TOKEN_BYTES);
    if (this.#rateLimit.spend(from, each * Math.max(1, targets.length))) return;
    throw new Error('relay rate limit exceeded');
  }

  /**
   * Passes on a request with `targets`, and returns the target's response. Only verified content is passed
   * on, because its recipient charges forgeries to this node.
   */
  async forward(from: string, request: SyncRequest): Promise<Uint8Array> {
    const { detector, intake } = this.#parts;
    const { buckets, networks, ownOnly, push } = request;
    const hops = request.hops + 1;
    if (hops > RELAY_HOPS_MAX) throw new Error('too many relay hops');
    this.charge(from, request);
    const targets = [...new Set(request.targets)].filter((nodeId) => detector.isAlive(nodeId));
    const members = await intake.verifiedStatements(from, request.members);
    const rows = await intake.verifiedRows(from, request.rows);
    if (push) {
      this.push(targets, { hops, members, rows });
      return new Uint8Array();
    }
    const [target] = targets;
    if (!target) throw new Error('the target is unreachable');
    const response = await this.ask(target, { buckets, hops, members, networks, ownOnly, rows });
    return SyncResponse.encode({
      ...response,
      members: await intake.verifiedStatements(response.from, response.members),
      rows: await intake.verifiedRows(response.from, response.rows),
    }).finish();
  }

  #send(nodeId: string, request: Partial<SyncRequest>, timeoutMs: number): Promise<Uint8Array> {
    const data = SyncRequest.encode({ ...SyncRequest.create(), ...request }).finish();
    return this.#parts.requests.send(nodeId, '/swarm/sync/1', data, timeoutMs);
  }
}
