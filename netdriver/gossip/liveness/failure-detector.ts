import { type Random, shuffled } from '../../../common/base/random.ts';
import {
  COALESCE_MS,
  CONFIRMATIONS,
  CONFIRMED_SILENCE_MS,
  INDIRECT_PROBES,
  LONE_SILENCE_MS,
  PROBE_INTERVAL_MS,
  PROBE_TIMEOUT_MS,
  REFUTATION_MS,
  URGENT_CHECKS_MAX,
} from '../constants.ts';
import { AckLatencies } from './ack-latencies.ts';
import { ProbeSchedule } from './probe-schedule.ts';

export type Effect =
  | { readonly type: 'ping'; readonly seq: number; readonly target: string }
  | {
      readonly type: 'ping-indirect';
      readonly target: string;
      readonly helpers: readonly string[];
    }
  /** To be told to all, so that they look for themselves. */
  | { readonly type: 'unreachable'; readonly nodeId: string }
  /** The node is now reached through a relay, or through another one. */
  | { readonly type: 'relayed'; readonly nodeId: string }
  | { readonly type: 'changed'; readonly nodeId: string; readonly alive: boolean };

/** How many are to confirm a silence on average: enough that the needed ones are almost certain. */
const CONFIRMERS = 4 * CONFIRMATIONS;
/** One connection may end while its question is under way; twice in a row nobody listens there. */
const REFUSALS = 2;

interface Check {
  readonly seq: number;
  readonly sentAt: number;
  indirectSent: boolean;
  /** When to publish its timeout, unless a helper reaches the peer first. */
  reportAt: number;
  isReported: boolean;
}

interface Silence {
  /** When the first question was sent that has no answer. */
  readonly since: number;
  /** Checks of our own that failed: without one nobody is dead. */
  failures: number;
  /** How many of the last ones were refused: nobody listens there any more. */
  refusals: number;
  /** Those who do not reach it either. */
  readonly doubters: Set<string>;
  /** Until then nobody's doubts count: another one has just reached it. */
  vouchedUntil: number;
  /** When the next probe is due. Unset until the next tick: the last one may be a second old. */
  recheckAt: number | undefined;
}

interface Member {
  readonly nodeId: string;
  alive: boolean;
  hasAcked: boolean;
  check: Check | undefined;
  /** The last direct probe has no ack. */
  awaitsAck: boolean;
  /** The peer that reaches it while this node cannot. */
  relay: string | undefined;
  /** Undefined while it answers, and once it is dead. */
  silence: Silence | undefined;
}

/**
 * SWIM's failure detector (Das et al. 2002) with two ideas of Lifeguard (Dadgar et al. 2017): a node waits
 * longer until others confirm its suspicion, and time in which it got no CPU does not count.
 *
 * Unlike in SWIM, members are not trusted: an accusation only triggers a probe, and no peer is marked down
 * without a failed probe of this node. Probing a peer that is no neighbour takes a new connection, so an
 * accused one first gets the time to refute.
 *
 * A pure state machine: time is an argument, and effects are returned. The managers decide who is a member.
 */
export class FailureDetector {
  readonly #random: Random;
  readonly #selfId: string;
  readonly #members = new Map<string, Member>();
  readonly #schedule: ProbeSchedule;
  readonly #latencies = new AckLatencies();
  #managers: readonly string[] = [];
  #neighbours: ReadonlySet<string> = new Set();
  /** The members with a check or a silence: all that a tick looks at. */
  readonly #pending = new Set<Member>();
  readonly #down = new Set<string>();
  readonly #relayed = new Set<string>();
  #isSweepStale = false;
  readonly #urgent = new Set<string>();
  #lastTick: number | undefined;
  /** Time in which this node could have heard the others, milliseconds; slower while all of them are. */
  #now = 0;
  #lastAckAt = 0;
  #nextTurnAt = 0;
  #nextSeq = 1;

  constructor(components: { random: Random }, init: { selfId: string }) {
    this.#random = components.random;
    this.#selfId = init.selfId;
    this.#schedule = new ProbeSchedule(components, init);
  }

  /** Members start alive, and all are neighbours until `setNeighbours`. */
  setMembers(nodeIds: readonly string[], managers: readonly string[] = []): void {
    const wanted = new Set(nodeIds.filter((id) => id !== this.#selfId));
    if (this.#members.size === 0) this.#lastAckAt = this.#now;
    for (const [nodeId, member] of this.#members) {
      if (wanted.has(nodeId)) continue;
      this.#judge(member, true);
      this.#setRelay(member, undefined);
      this.#latencies.forget(nodeId);
      this.#members.delete(nodeId);
    }
    for (const nodeId of wanted) {
      if (this.#members.has(nodeId)) continue;
      this.#members.set(nodeId, {
        nodeId,
        alive: true,
        hasAcked: false,
        check: undefined,
        awaitsAck: false,
        relay: undefined,
        silence: undefined,
      });
    }
    this.#managers = managers;
    this.#schedule.setPeers(wanted);
    this.setNeighbours(wanted);
  }

  setNeighbours(nodeIds: ReadonlySet<string>): void {
    this.#neighbours = nodeIds;
    this.#isSweepStale = true;
  }

  get neighbours(): ReadonlySet<string> {
    return this.#neighbours;
  }

  isNeighbour(nodeId: string): boolean {
    return this.#neighbours.has(nodeId);
  }

  /** Every peer is a neighbour. */
  get isFullMesh(): boolean {
    return this.#neighbours.size === this.#members.size;
  }

  /** Every peer is probed in every turn. */
  get probesAll(): boolean {
    return this.#schedule.probesAll;
  }

  get down(): ReadonlySet<string> {
    return this.#down;
  }

  get relayedPeers(): ReadonlySet<string> {
    return this.#relayed;
  }

  /** How many times longer than usual an answer may take: most of the others are that slow. */
  get timeoutMultiplier(): number {
    return this.#latencies.multiplier;
  }

  isAlive(nodeId: string): boolean {
    return nodeId === this.#selfId || this.#members.get(nodeId)?.alive === true;
  }

  relayOf(nodeId: string): string | undefined {
    return this.#members.get(nodeId)?.relay;
  }

  /** No peer answers this node directly. */
  get isIsolated(): boolean {
    // Neighbours that are down are replaced by peers that are presumed alive.
    if (!this.isFullMesh && this.#now - this.#lastAckAt >= LONE_SILENCE_MS) return true;
    for (const nodeId of this.#neighbours) if (this.#answers(nodeId)) return false;
    return true;
  }

  list(): readonly { nodeId: string; alive: boolean }[] {
    return [...this.#members.values()].map(({ nodeId, alive }) => ({ nodeId, alive }));
  }

  /** Something happened to it, its connection say: check it without waiting for its turn. */
  hint(nodeId: string): void {
    if (this.#members.has(nodeId)) this.#urgent.add(nodeId);
  }

  /** Node `by` does not reach it. */
  accused(nodeId: string, by: string): void {
    const member = this.#members.get(nodeId);
    if (!member?.alive || by === nodeId) return;
    const silence = this.#silenceOf(member);
    const isNews = silence.doubters.size < CONFIRMATIONS && this.#now >= silence.vouchedUntil;
    if (isNews) silence.doubters.add(by);
    if (silence.failures === 0 && this.isNeighbour(nodeId)) this.hint(nodeId);
  }

  /**
   * It has published an announcement that is new to this node. That says nothing of the path from here, so
   * a peer that this node probes regularly must still answer a probe.
   */
  refuted(nodeId: string): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member || this.isNeighbour(nodeId)) return [];
    if (member.relay || this.#schedule.monitors(nodeId, (id) => this.#answers(id))) {
      return member.alive ? [] : this.#check(nodeId);
    }
    this.#urgent.delete(nodeId);
    return this.#judge(member, true);
  }

  /** Somebody else has just reached it: if this node cannot, the fault may be its own. */
  vouched(nodeId: string): void {
    const member = this.#members.get(nodeId);
    if (!member?.alive || !this.#pending.has(member)) return;
    const silence = this.#silenceOf(member);
    silence.doubters.clear();
    silence.vouchedUntil = this.#now + PROBE_INTERVAL_MS;
  }

  /** `helper` has just reached it and can relay to it. That completes the check, unless an ack did. */
  relayed(nodeId: string, helper: string): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member?.awaitsAck) return [];
    const effects: Effect[] = member.relay === helper ? [] : [{ type: 'relayed', nodeId }];
    this.#setRelay(member, helper);
    return [...effects, ...this.#judge(member, true)];
  }

  /** It said goodbye. */
  left(nodeId: string): Effect[] {
    const effects = this.#judge(this.#members.get(nodeId), false);
    // Its goodbye reaches only the peers that it is connected to.
    if (effects.length > 0 && !this.isFullMesh) effects.push({ type: 'unreachable', nodeId });
    return effects;
  }

  /** It answered, after `tookMs`. */
  acked(nodeId: string, tookMs: number): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member) return [];
    member.awaitsAck = false;
    member.hasAcked = true;
    this.#setRelay(member, undefined);
    this.#lastAckAt = this.#now;
    this.#latencies.add(nodeId, tookMs, { now: this.#now, peers: this.#members.size });
    return this.#judge(member, true);
  }

  /** Check `seq` could not even be sent, or was refused. */
  refused(nodeId: string, seq: number): Effect[] {
    const member = this.#members.get(nodeId);
    // Behind a firewall that rejects, only the relay's answer matters.
    if (member?.check?.seq !== seq || (member.relay && !member.silence?.failures)) return [];
    const effects = this.#askHelpers(member);
    effects.push(...this.#fail(member, true));
    return effects;
  }

  /** For how long nothing is to be done but to wait for answers, milliseconds. */
  get restMs(): number {
    if (this.#urgent.size > 0) return 0;
    let until = this.#members.size > 0 ? this.#nextTurnAt : Number.POSITIVE_INFINITY;
    for (const { check, silence } of this.#pending) {
      if (silence || check?.indirectSent) return 0;
      // The ticker would round a rest of the full timeout up to its idle interval, by up to 400 ms.
      if (check) until = Math.min(until, check.sentAt + PROBE_TIMEOUT_MS - 1);
    }
    return Math.max(0, until - this.#now) * this.timeoutMultiplier;
  }

  /** `restedMs` is how long it was meant to be since the last one: what is more was lost to this node. */
  tick(now: number, restedMs = COALESCE_MS): Effect[] {
    const heardMs = Math.min(now - (this.#lastTick ?? now), restedMs + COALESCE_MS);
    this.#now += heardMs / this.timeoutMultiplier;
    this.#lastTick = now;
    const effects = [...this.#pending].flatMap((member) => this.#advance(member));
    effects.push(...this.#takeTurn());
    let running = [...this.#pending].filter(({ check }) => check).length;
    for (const nodeId of this.#urgent) {
      if (running++ >= URGENT_CHECKS_MAX) break;
      this.#urgent.delete(nodeId);
      effects.push(...this.#check(nodeId));
    }
    return effects;
  }

  /** Checks those whose turn it is all at once: to wake up for each would cost more than to ask. */
  #takeTurn(): Effect[] {
    // Ticks are not exact.
    if (this.#now < this.#nextTurnAt - COALESCE_MS / 2) return [];
    const due = Math.max(this.#nextTurnAt, this.#now - COALESCE_MS);
    this.#nextTurnAt = due + PROBE_INTERVAL_MS;
    if (this.#isSweepStale) {
      this.#schedule.setSweep(new Set([...this.#neighbours, ...this.#relayed, ...this.#down]));
      this.#isSweepStale = false;
    }
    const turn = this.#schedule.nextTurn({
      isDegraded: this.#relayed.size > 0 || this.#now - this.#lastAckAt > 2 * PROBE_INTERVAL_MS,
      answers: (nodeId) => this.#answers(nodeId),
      isInDoubt: (nodeId) =>
        this.isNeighbour(nodeId) && !(this.#answers(nodeId) && this.#members.get(nodeId)?.hasAcked),
    });
    // A probe of a manager opens the tunnel to it.
    const managers = !this.probesAll && this.isIsolated ? this.#managers : [];
    return [...turn, ...managers].flatMap((nodeId) => this.#check(nodeId));
  }

  #advance(member: Member): Effect[] {
    const effects: Effect[] = [];
    const { check } = member;
    if (check) {
      const waited = this.#now - check.sentAt;
      if (waited >= PROBE_TIMEOUT_MS && !check.indirectSent) {
        // Where few nodes monitor a peer, the others start their probes only when they hear of this.
        const isNews = !this.probesAll && member.alive && !member.silence;
        if (isNews) check.reportAt = this.#now + COALESCE_MS / 2;
        effects.push(...this.#askHelpers(member));
      }
      if (this.#now >= Math.max(check.reportAt, member.silence?.vouchedUntil ?? 0)) {
        check.reportAt = Infinity;
        check.isReported = true;
        effects.push({ type: 'unreachable', nodeId: member.nodeId });
      }
      if (waited >= PROBE_INTERVAL_MS) effects.push(...this.#fail(member, false));
    }
    const { silence } = member;
    if (!silence) return effects;
    silence.recheckAt ??= this.#now + REFUTATION_MS;
    if (silence.failures > 0 && this.#isOver(silence)) effects.push(...this.#judge(member, false));
    else if (!member.check && this.#now >= silence.recheckAt) this.hint(member.nodeId);
    return effects;
  }

  #check(nodeId: string): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member || member.check) return [];
    const seq = this.#nextSeq++;
    member.check = {
      seq,
      sentAt: this.#now,
      indirectSent: false,
      reportAt: Infinity,
      isReported: false,
    };
    this.#pending.add(member);
    member.awaitsAck = true;
    return [
      { type: 'ping', seq, target: nodeId },
      ...(member.relay ? this.#askHelpers(member) : []),
    ];
  }

  #askHelpers(member: Member): Effect[] {
    const { check, nodeId } = member;
    if (!check || check.indirectSent) return [];
    check.indirectSent = true;
    const helpers = this.#helpersFor(member);
    return helpers.length === 0 ? [] : [{ type: 'ping-indirect', target: nodeId, helpers }];
  }

  /** One helper for a relayed or dead node, so that a lasting fault costs one more request per check. */
  #helpersFor({ alive, nodeId, relay, silence }: Member): string[] {
    if (relay && this.#answers(relay) && !silence?.failures) return [relay];
    // The whole cluster is checking this accusation, and the peer's neighbours publish what they find.
    if (silence?.failures === 0 && !this.isNeighbour(nodeId)) return [];
    const isCandidate = (id: string) => id !== nodeId && this.#answers(id);
    const candidates = shuffled(this.#random, [...this.#neighbours].filter(isCandidate));
    // Where workers are firewalled from each other, only a manager reaches the node.
    const managers = shuffled(this.#random, this.#managers.filter(isCandidate)).slice(0, 1);
    if (!alive) return [...candidates, ...managers].slice(0, 1);
    return [...new Set([...managers, ...candidates])].slice(0, INDIRECT_PROBES);
  }

  #fail(member: Member, refused: boolean): Effect[] {
    const { alive, check, nodeId } = member;
    const silence = alive ? this.#silenceOf(member) : undefined;
    member.check = undefined;
    if (!silence) {
      this.#pending.delete(member);
      return [];
    }
    const isNews =
      silence.failures === 0 && !check?.isReported && this.#shouldTell(nodeId, silence);
    silence.failures += 1;
    silence.refusals = refused ? silence.refusals + 1 : 0;
    silence.recheckAt = this.#now + (silence.refusals >= REFUSALS ? PROBE_INTERVAL_MS : 0);
    return isNews ? [{ type: 'unreachable', nodeId }] : [];
  }

  #silenceOf(member: Member): Silence {
    member.silence ??= {
      // Others who say so have waited for longer than this.
      since: member.check?.sentAt ?? this.#now - PROBE_TIMEOUT_MS,
      failures: 0,
      refusals: 0,
      doubters: new Set(),
      vouchedUntil: 0,
      recheckAt: undefined,
    };
    this.#pending.add(member);
    return member.silence;
  }

  /**
   * If all who find a node silent said so, one that died would become so many messages that others seem
   * to be dead. A few confirm what the first one says.
   */
  #shouldTell(nodeId: string, { doubters }: Silence): boolean {
    if (doubters.size === 0) return true;
    return this.isNeighbour(nodeId) && this.#random.float() < CONFIRMERS / this.#neighbours.size;
  }

  #isOver({ since, refusals, doubters }: Silence): boolean {
    const lasted = this.#now - since;
    if (lasted >= LONE_SILENCE_MS) return true;
    if (lasted < CONFIRMED_SILENCE_MS && refusals < REFUSALS) return false;
    if (this.#members.size === 1) return true;
    // Who hears nobody at all is probably the one that is cut off.
    const others = [...this.#neighbours].filter((id) => this.#answers(id)).length;
    return others > 0 && doubters.size >= Math.min(CONFIRMATIONS, others);
  }

  /** Whether it answers directly, as far as this node knows. */
  #answers(nodeId: string): boolean {
    const member = this.#members.get(nodeId);
    return member?.alive === true && !member.relay && !member.silence?.failures;
  }

  #setRelay(member: Member, relay: string | undefined): void {
    if (member.relay === relay) return;
    member.relay = relay;
    if (relay) this.#relayed.add(member.nodeId);
    else this.#relayed.delete(member.nodeId);
    this.#isSweepStale = true;
  }

  #judge(member: Member | undefined, alive: boolean): Effect[] {
    if (!member) return [];
    const changed = member.alive !== alive;
    member.alive = alive;
    if (alive) this.#down.delete(member.nodeId);
    else this.#down.add(member.nodeId);
    if (!alive) this.#setRelay(member, undefined);
    this.#isSweepStale ||= changed;
    this.#pending.delete(member);
    member.check = undefined;
    member.silence = undefined;
    return changed ? [{ type: 'changed', nodeId: member.nodeId, alive }] : [];
  }
}
