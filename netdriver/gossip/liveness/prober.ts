import type { Clock } from '../../../common/async/clock.ts';
import { TokenBuckets } from '../../../common/async/token-bucket.ts';
import { type Random, shuffled } from '../../../common/base/random.ts';
import { Probe, ProbeAck } from '../../../proto/gen/swarm/gossip.ts';
import { LONE_SILENCE_MS, PROBE_TIMEOUT_MS, RELAY_HOPS_MAX, TICK_MAX_MS } from '../constants.ts';
import type { Keyring } from '../tables/keyring.ts';
import type { Requests } from '../transport/requests.ts';
import type { GossipTransport } from '../transport/transport.ts';
import type { DataPathCheck } from '../types.ts';
import type { Effect, FailureDetector } from './failure-detector.ts';

/** What others may ask for: a node is probed about once a second by all of them together. */
const ANSWERS = { burst: 100, perSecond: 10 };
/** Checks that another node may cause by calling members unreachable. */
const ACCUSATIONS = { burst: 32, perSecond: 1 };
const CHALLENGE_BYTES = 16;

export interface ProberComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly detector: FailureDetector;
  readonly keyring: Keyring;
  readonly requests: Requests;
  readonly transport: Pick<GossipTransport, 'tunnelTo'>;
  readonly hasDataPath: DataPathCheck;
}

/** Asks and answers for the failure detector, which says whom to ask and what it means. */
export class Prober {
  readonly #parts: ProberComponents;
  /** Does what the detector wants beside probes. */
  readonly #perform: (effects: readonly Effect[]) => void;
  readonly #answers: TokenBuckets;
  readonly #accusations: TokenBuckets;

  constructor(components: ProberComponents, perform: (effects: readonly Effect[]) => void) {
    this.#parts = components;
    this.#perform = perform;
    this.#answers = new TokenBuckets(components.clock, ANSWERS);
    this.#accusations = new TokenBuckets(components.clock, ACCUSATIONS);
  }

  keep(nodeIds: ReadonlySet<string>): void {
    this.#answers.keep(nodeIds);
    this.#accusations.keep(nodeIds);
  }

  /** An answer counts whenever it comes; how long to wait for it is for the detector to say. */
  async ping(seq: number, target: string): Promise<void> {
    const { clock, detector, transport } = this.#parts;
    // Not for a manager that is merely slow: every node would add a handshake to its load.
    if (!detector.isAlive(target) || detector.isIsolated) transport.tunnelTo(target);
    const sentAt = clock.monotonic();
    const tookMs = () => clock.monotonic() - sentAt;
    const effects = await this.#probe(target, {}, LONE_SILENCE_MS).then(
      () => detector.acked(target, tookMs()),
      () => (tookMs() < PROBE_TIMEOUT_MS ? detector.refused(target, seq) : []),
    );
    this.#perform(effects);
  }

  async pingThrough(target: string, helpers: readonly string[]): Promise<void> {
    const { detector, keyring, random } = this.#parts;
    const challenge = Buffer.from(random.bytes(CHALLENGE_BYTES));
    let hasRelay = false;
    const asked = helpers.map(async (helper) => {
      const { canRelay, proof } = await this.#probe(helper, { target, challenge }, LONE_SILENCE_MS);
      // A helper could say so of a dead node too.
      if (!keyring.isSigned('probe', target, challenge, proof)) {
        if (!hasRelay) detector.accused(target, helper);
        return;
      }
      if (hasRelay) return;
      detector.vouched(target);
      if (!canRelay) return;
      hasRelay = true;
      // Without a data path its tasks are unreachable from here, and must leave the load balancers.
      if (await this.#parts.hasDataPath(target)) this.#perform(detector.relayed(target, helper));
    });
    await Promise.allSettled(asked);
  }

  /** Throws when the question makes no sense, or the node asks too much. */
  async answer(from: string, data: Uint8Array): Promise<Uint8Array> {
    const { keyring } = this.#parts;
    const { challenge, hops, target } = Probe.decode(data);
    if (!this.#answers.spend(from)) throw new Error('probe rate limit exceeded');
    if (challenge.length > CHALLENGE_BYTES) throw new Error('the challenge is too long');
    if (target !== '') return ProbeAck.encode(await this.#tryFor(target, challenge, hops)).finish();
    const proof = challenge.length > 0 ? keyring.sign('probe', challenge) : Buffer.alloc(0);
    return ProbeAck.encode({ proof, canRelay: false }).finish();
  }

  /** Without a proof when the target does not answer. */
  async #tryFor(target: string, challenge: Buffer, hops: number): Promise<ProbeAck> {
    const { clock, detector } = this.#parts;
    const timeoutMs = PROBE_TIMEOUT_MS * detector.timeoutMultiplier;
    const relay = hops + 1 < RELAY_HOPS_MAX ? detector.relayOf(target) : undefined;
    const probe = relay ? { challenge, target, hops: hops + 1 } : { challenge };
    let wasLate = true;
    for (let tries = 0; wasLate && tries < 2; tries++) {
      const sentAt = clock.monotonic();
      const answer = await this.#probe(relay ?? target, probe, timeoutMs).catch(() => undefined);
      if (answer) return { proof: answer.proof, canRelay: !relay || answer.canRelay };
      // Who got no processor time meanwhile has missed the answer himself.
      wasLate = clock.monotonic() - sentAt > timeoutMs + TICK_MAX_MS;
    }
    return ProbeAck.create();
  }

  /** Node `by` does not reach these. */
  accused(nodeIds: readonly string[], by: string): void {
    const { detector } = this.#parts;
    for (const nodeId of nodeIds) {
      if (!detector.isAlive(nodeId)) continue;
      if (!this.mayAccuse(by)) return;
      detector.accused(nodeId, by);
    }
  }

  /** Charges one accusation to `by`; false above its rate limit. */
  mayAccuse(by: string): boolean {
    return this.#accusations.spend(by);
  }

  /**
   * Probes the nodes on which `by`'s verdict differs from ours. This repairs missed accusations and returns,
   * where not every peer is probed anyway.
   */
  compareVerdicts(theirDown: readonly string[], by: string): void {
    const { detector, random } = this.#parts;
    if (detector.probesAll) return;
    this.accused(theirDown, by);
    const theirs = new Set(theirDown);
    const disputed = [...detector.down].filter((nodeId) => !theirs.has(nodeId));
    for (const nodeId of shuffled(random, disputed)) {
      if (!this.mayAccuse(by)) return;
      detector.hint(nodeId);
    }
  }

  async #probe(nodeId: string, probe: Partial<Probe>, timeoutMs: number): Promise<ProbeAck> {
    const data = Probe.encode({ ...Probe.create(), ...probe }).finish();
    return ProbeAck.decode(
      await this.#parts.requests.send(nodeId, '/swarm/probe/1', data, timeoutMs),
    );
  }
}
