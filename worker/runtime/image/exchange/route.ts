import type { Clock } from '../../../../common/async/clock.ts';
import { within } from '../../../../common/async/deadline.ts';
import type { MemberClient } from './member-client.ts';
import type { Members } from './members.ts';
import { keyOf, trackersOf } from './proof.ts';
import type { Survey } from './survey.ts';
import { REGISTRY, type Tracker } from './tracker.ts';

const TRACKERS_QUERIED = 3;
const TRACKER_TIMEOUT_MS = 1_500;
export const REPORT_INTERVAL_MS = 1_000;
/** After so long one can say what a source gives: it may take its time to begin. */
const TRIAL_MS = 500;
/** So often in a row nothing came from where the tracker sent us. */
const FAILURES_MAX = 3;

export interface RouteComponents {
  readonly members: Members;
  readonly client: MemberClient;
  readonly tracker: Tracker;
  readonly clock: Clock;
}

export interface RouteInit {
  readonly digest: string;
  /** Bytes. */
  readonly size: number;
  readonly registry: boolean;
  readonly survey: Survey;
}

/** From where one blob comes to this node, as its tracker says. */
export class Route {
  readonly #parts: RouteComponents;
  readonly #key: string;
  readonly #init: RouteInit;
  readonly #failed = new Set<string>();
  readonly #deaf = new Set<string>();
  #holders: readonly string[] = [];
  #failures = 0;
  #from = '';
  #better: string | undefined;
  #at = 0;
  #askedAt = 0;
  #movedAt: number;
  /** When the first piece came from where it comes from now. */
  #beganAt: number | undefined;
  #waitedMs = 0;

  constructor(components: RouteComponents, init: RouteInit) {
    this.#parts = components;
    this.#init = init;
    this.#key = keyOf(init.digest);
    this.#movedAt = components.clock.monotonic();
  }

  /** A node id or `REGISTRY`; undefined when nobody has it. */
  async choose(at: number): Promise<string | undefined> {
    const { digest, survey } = this.#init;
    if (!this.#hasRegistry) this.#holders = await survey.holders(digest);
    const isLost = this.#failures >= FAILURES_MAX && this.#hasRegistry;
    const from = isLost ? REGISTRY : await this.#ask(at);
    this.#better = undefined;
    this.#from = from ?? '';
    this.#at = at;
    this.#movedAt = this.#parts.clock.monotonic();
    this.#beganAt = undefined;
    return from;
  }

  /** How far the blob is here, after waiting for more: the tracker hears it once a second. */
  tell(at: number, waitedMs: number): void {
    const now = this.#parts.clock.monotonic();
    if (this.#beganAt !== undefined) this.#waitedMs += waitedMs;
    else if (at > this.#at) [this.#beganAt, this.#waitedMs] = [now, 0];
    if (at > this.#at) {
      this.#failures = 0;
      this.#movedAt = now;
    }
    this.#at = at;
    if (now - this.#askedAt < REPORT_INTERVAL_MS) return;
    // Others may have had it before their tracker kept track. They are no faster than a fast registry.
    if (this.#from === REGISTRY && (this.#beganAt === undefined || this.#waits(now))) {
      const { digest, survey } = this.#init;
      void survey.holders(digest).then((holders) => {
        this.#holders = holders;
      });
    }
    void this.#ask(at).then((from) => {
      this.#better = from;
    });
  }

  get isBetterElsewhere(): boolean {
    return this.#better !== undefined && this.#better !== this.#from;
  }

  /** Nothing more comes from where it came. */
  failed(): void {
    this.#failures++;
    this.#failed.add(this.#from);
  }

  /** The blob is here, and proven to be it. */
  async finish(): Promise<void> {
    await this.#ask(this.#init.size, true);
  }

  get #hasRegistry(): boolean {
    return this.#init.registry && !this.#failed.has(REGISTRY);
  }

  #waits(now: number): boolean {
    const receivedMs = now - (this.#beganAt ?? now);
    return receivedMs > TRIAL_MS && this.#waitedMs > receivedMs / 2;
  }

  async #ask(at: number, whole = false): Promise<string | undefined> {
    const { clock, client, members, tracker } = this.#parts;
    const now = clock.monotonic();
    this.#askedAt = now;
    const idleMs = whole ? 0 : Math.round(now - this.#movedAt);
    const self = members.nodeId ?? '';
    const failed = [...this.#failed];
    const holders = this.#holders.filter((holder) => !this.#failed.has(holder));
    const progress = { at, left: this.#init.size - at, whole, idleMs, waits: this.#waits(now) };
    const turn = { key: this.#key, ...progress, registry: this.#hasRegistry, holders, failed };
    const trackers = trackersOf(this.#key, [self, ...members.others()]);
    const late = () => new Error('no response');
    for (const nodeId of trackers
      .filter((one) => !this.#deaf.has(one))
      .slice(0, TRACKERS_QUERIED)) {
      if (nodeId === self) return tracker.turn(self, turn);
      try {
        const limit = { ms: TRACKER_TIMEOUT_MS, late };
        return await within(clock, limit, () => client.turn(nodeId, turn));
      } catch {
        this.#deaf.add(nodeId);
      }
    }
    return this.#hasRegistry ? REGISTRY : holders[0];
  }
}
