import { type Random, shuffled } from '../../common/random.ts';
import {
  CHECKS_PER_TURN,
  COALESCE_MS,
  CONFIRMATIONS,
  CONFIRMED_SILENCE_MS,
  FAST_ACK_MS,
  INDIRECT_PROBES,
  LONE_SILENCE_MS,
  PROBE_INTERVAL_MS,
  PROBE_TIMEOUT_MS,
  TIMEOUT_MULTIPLIER_MAX,
  URGENT_CHECKS_MAX,
} from './constants.ts';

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

/** What remains of a slow answer with each one that follows: half of it after seven seconds. */
const FORGETTING = 0.9;
/** After so many answers in a row within this time, slow ones came of a cut cable, and not of busy machines. */
const CALM = { answers: 3, ms: 50 } as const;

interface Check {
  readonly seq: number;
  readonly sentAt: number;
  indirectSent: boolean;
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
  recheckAt: number;
}

interface Member {
  readonly nodeId: string;
  alive: boolean;
  /** What its slowest answer took of late, milliseconds. */
  slowestMs: number;
  calmAnswers: number;
  check: Check | undefined;
  /** The last direct probe has no ack. */
  awaitsAck: boolean;
  /** The peer that reaches it while this node cannot. */
  relay: string | undefined;
  /** Undefined while it answers, and once it is dead. */
  silence: Silence | undefined;
}

/**
 * SWIM's failure detector (Das et al. 2002) with two ideas of Lifeguard (Dadgar et al. 2017): who finds a node
 * silent doubts himself until others confirm it, and until then waits longer; and who is starved of
 * processor time waits longer too, since time in which he could hear nobody does not count.
 *
 * One difference: members are not trusted to tell the truth of each other. Who hears that a node does not answer
 * checks it for himself, at once, and only what he finds counts. A pure state machine: time is an
 * argument, what is to be done is returned.
 *
 * Who is a member is not decided here: the managers' list is. This decides who lives.
 */
export class FailureDetector {
  readonly #random: Random;
  readonly #selfId: string;
  readonly #members = new Map<string, Member>();
  /** Always the same one, so that the time between two checks of a node is. */
  #order: string[] = [];
  #managers: ReadonlySet<string> = new Set();
  readonly #urgent = new Set<string>();
  #lastTick: number | undefined;
  /** Time in which this node could have heard the others, milliseconds; slower while all of them are. */
  #now = 0;
  #timeoutMultiplier = 1;
  #nextTurnAt = 0;
  #nextSeq = 1;

  constructor(components: { random: Random }, init: { selfId: string }) {
    this.#random = components.random;
    this.#selfId = init.selfId;
  }

  /** Members start alive: a newcomer is innocent until a probe says otherwise. */
  setMembers(nodeIds: readonly string[], managers: readonly string[] = []): void {
    this.#managers = new Set(managers);
    const wanted = new Set(nodeIds.filter((id) => id !== this.#selfId));
    const before = this.#members.size;
    for (const id of [...this.#members.keys()]) if (!wanted.has(id)) this.#members.delete(id);
    const isSame = this.#members.size === before && wanted.size === before;
    for (const nodeId of wanted) {
      if (this.#members.has(nodeId)) continue;
      this.#members.set(nodeId, {
        nodeId,
        alive: true,
        slowestMs: 0,
        calmAnswers: 0,
        check: undefined,
        awaitsAck: false,
        relay: undefined,
        silence: undefined,
      });
    }
    if (!isSame) this.#order = shuffled(this.#random, [...wanted]);
  }

  /** How many times longer than usual an answer may take: most of the others are that slow. */
  get timeoutMultiplier(): number {
    return this.#timeoutMultiplier;
  }

  isAlive(nodeId: string): boolean {
    return nodeId === this.#selfId || this.#members.get(nodeId)?.alive === true;
  }

  relayOf(nodeId: string): string | undefined {
    return this.#members.get(nodeId)?.relay;
  }

  /** No peer answers this node directly. */
  get isIsolated(): boolean {
    return ![...this.#members.values()].some(answersDirectly);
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
    if (silence.failures === 0) this.hint(nodeId);
  }

  /** Somebody else has just reached it: if this node cannot, the fault may be its own. */
  vouched(nodeId: string): void {
    const member = this.#members.get(nodeId);
    if (!member?.alive) return;
    const silence = this.#silenceOf(member);
    silence.doubters.clear();
    silence.vouchedUntil = this.#now + PROBE_INTERVAL_MS;
  }

  /** `helper` has just reached it and can relay to it. That completes the check, unless an ack did. */
  relayed(nodeId: string, helper: string): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member?.awaitsAck) return [];
    const effects: Effect[] = member.relay === helper ? [] : [{ type: 'relayed', nodeId }];
    member.relay = helper;
    return [...effects, ...this.#judge(member, true)];
  }

  /** It said goodbye. */
  left(nodeId: string): Effect[] {
    return this.#judge(this.#members.get(nodeId), false);
  }

  /** It answered, after `tookMs`. */
  acked(nodeId: string, tookMs: number): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member) return [];
    member.awaitsAck = false;
    member.relay = undefined;
    member.calmAnswers = tookMs <= CALM.ms ? member.calmAnswers + 1 : 0;
    const rememberedMs = member.calmAnswers < CALM.answers ? member.slowestMs * FORGETTING : 0;
    member.slowestMs = Math.max(tookMs, rememberedMs);
    const slowest = [...this.#members.values()].map((each) => each.slowestMs).sort((a, b) => a - b);
    const usual = slowest[Math.floor((slowest.length - 1) / 2)] ?? 0;
    this.#timeoutMultiplier = Math.min(TIMEOUT_MULTIPLIER_MAX, Math.max(1, usual / FAST_ACK_MS));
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
    let until = this.#order.length > 0 ? this.#nextTurnAt : Number.POSITIVE_INFINITY;
    for (const { check, silence } of this.#members.values()) {
      if (silence || check?.indirectSent) return 0;
      if (check) until = Math.min(until, check.sentAt + PROBE_TIMEOUT_MS);
    }
    return Math.max(0, until - this.#now) * this.#timeoutMultiplier;
  }

  /** `restedMs` is how long it was meant to be since the last one: what is more was lost to this node. */
  tick(now: number, restedMs = COALESCE_MS): Effect[] {
    const heardMs = Math.min(now - (this.#lastTick ?? now), restedMs + COALESCE_MS);
    this.#now += heardMs / this.#timeoutMultiplier;
    this.#lastTick = now;
    const effects = [...this.#members.values()].flatMap((member) => this.#advance(member));
    effects.push(...this.#takeTurn());
    let running = [...this.#members.values()].filter(({ check }) => check).length;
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
    const turn = this.#order.splice(0, CHECKS_PER_TURN);
    this.#order.push(...turn);
    return turn.flatMap((nodeId) => this.#check(nodeId));
  }

  #advance(member: Member): Effect[] {
    const effects: Effect[] = [];
    const { check } = member;
    if (check) {
      const waited = this.#now - check.sentAt;
      if (waited >= PROBE_TIMEOUT_MS && !check.indirectSent) {
        effects.push(...this.#askHelpers(member));
      }
      if (waited >= PROBE_INTERVAL_MS) effects.push(...this.#fail(member, false));
    }
    const { silence } = member;
    if (!silence || silence.failures === 0) return effects;
    if (this.#isOver(silence)) effects.push(...this.#judge(member, false));
    else if (this.#now >= silence.recheckAt) this.hint(member.nodeId);
    return effects;
  }

  #check(nodeId: string): Effect[] {
    const member = this.#members.get(nodeId);
    if (!member || member.check) return [];
    const seq = this.#nextSeq++;
    member.check = { seq, sentAt: this.#now, indirectSent: false };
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
    const others = this.#answering().filter((id) => id !== nodeId);
    if (relay && others.includes(relay) && !silence?.failures) return [relay];
    const candidates = shuffled(this.#random, others);
    if (!alive) return candidates.slice(0, 1);
    // Where workers are firewalled from each other, only a manager reaches the node.
    const manager = candidates.find((id) => this.#managers.has(id));
    return [...new Set(manager ? [manager, ...candidates] : candidates)].slice(0, INDIRECT_PROBES);
  }

  #fail(member: Member, refused: boolean): Effect[] {
    const { alive, nodeId } = member;
    const silence = alive ? this.#silenceOf(member) : undefined;
    member.check = undefined;
    if (!silence) return [];
    const isNews = silence.failures === 0 && this.#shouldTell(silence);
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
      recheckAt: 0,
    };
    return member.silence;
  }

  /**
   * If all who find a node silent said so, one that died would become so many messages that others seem
   * to be dead. A few confirm what the first one says.
   */
  #shouldTell({ doubters }: Silence): boolean {
    return doubters.size === 0 || this.#random.float() < CONFIRMERS / this.#members.size;
  }

  #isOver({ since, refusals, doubters }: Silence): boolean {
    const lasted = this.#now - since;
    if (lasted >= LONE_SILENCE_MS) return true;
    if (lasted < CONFIRMED_SILENCE_MS && refusals < REFUSALS) return false;
    if (this.#members.size === 1) return true;
    // Who hears nobody at all is probably the one that is cut off.
    const others = this.#answering().length;
    return others > 0 && doubters.size >= Math.min(CONFIRMATIONS, others);
  }

  #answering(): string[] {
    return [...this.#members.values()].filter(answersDirectly).map(({ nodeId }) => nodeId);
  }

  #judge(member: Member | undefined, alive: boolean): Effect[] {
    if (!member) return [];
    const changed = member.alive !== alive;
    member.alive = alive;
    if (!alive) member.relay = undefined;
    member.check = undefined;
    member.silence = undefined;
    return changed ? [{ type: 'changed', nodeId: member.nodeId, alive }] : [];
  }
}

function answersDirectly({ alive, relay, silence }: Member): boolean {
  return alive && !relay && !silence?.failures;
}
