import type { Clock } from '../../../common/async/clock.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { RaftMember } from '../../../proto/gen/swarm/raft.ts';
import type { MemberStatus } from '../types.ts';
import type { Membership } from './membership.ts';

export interface MembersViewComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly membership: Membership;
}

export interface MembersViewInit {
  readonly selfId: number;
  /** Followers answer every heartbeat; the leader marks one unreachable after this much silence. */
  readonly silenceMs: number;
  readonly leaderId: () => number;
  /** Whether a stream to the member is established. */
  readonly isUp: (raftId: number) => boolean;
}

interface Told {
  readonly member: RaftMember;
  readonly leader: boolean;
  readonly reachable: boolean;
}

/** The members with their current status, and change notifications. */
export class MembersView {
  readonly #components: MembersViewComponents;
  readonly #init: MembersViewInit;
  readonly #listeners = new Listeners((err) =>
    this.#components.logger.error({ err }, 'membership listener failed'),
  );
  readonly #heardAt = new Map<number, number>();
  #leadsSince = Number.POSITIVE_INFINITY;
  #told: readonly Told[] = [];

  constructor(components: MembersViewComponents, init: MembersViewInit) {
    this.#components = components;
    this.#init = init;
  }

  /** Call when this manager's role or term changes. */
  setLeading(leads: boolean): void {
    this.#leadsSince = leads ? this.#components.clock.monotonic() : Number.POSITIVE_INFINITY;
  }

  /** Records a message from the member. */
  heard(raftId: number): void {
    this.#heardAt.set(raftId, this.#components.clock.monotonic());
  }

  /** Whether a message from the member arrived after `at`, in monotonic milliseconds. */
  heardSince(raftId: number, at: number): boolean {
    return (this.#heardAt.get(raftId) ?? Number.NEGATIVE_INFINITY) > at;
  }

  isReachable(raftId: number): boolean {
    const { selfId, isUp } = this.#init;
    if (raftId === selfId || this.heardSince(raftId, this.#lately())) return true;
    return isUp(raftId) && !this.isSilent(raftId);
  }

  /**
   * Whether a member has failed to answer this leader in time. Followers do not talk to each other,
   * so silence before the election is ignored.
   */
  isSilent(raftId: number): boolean {
    const lately = this.#lately();
    return this.#leadsSince <= lately && !this.heardSince(raftId, lately);
  }

  all(): readonly MemberStatus[] {
    return this.#components.membership.all().map((member) => this.#status(member));
  }

  leader(): MemberStatus | undefined {
    const member = this.#components.membership.get(this.#init.leaderId());
    return member && this.#status(member);
  }

  listen(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Notifies the listeners if anything changed since the last notification. */
  refresh(): void {
    if (!this.#isNew()) return;
    this.#listeners.emit();
  }

  #lately(): number {
    return this.#components.clock.monotonic() - this.#init.silenceMs;
  }

  /** Runs on every tick, so it is cheap: member records are immutable and compared by identity. */
  #isNew(): boolean {
    const leaderId = this.#init.leaderId();
    const now = this.#components.membership.all().map((member) => ({
      member,
      leader: member.raftId === leaderId,
      reachable: this.isReachable(member.raftId),
    }));
    if (now.length === this.#told.length && now.every((each, i) => isSame(each, this.#told[i]!))) {
      return false;
    }
    this.#told = now;
    return true;
  }

  #status(member: RaftMember): MemberStatus {
    const { selfId, leaderId } = this.#init;
    return {
      ...member,
      leader: member.raftId === leaderId(),
      reachable: this.isReachable(member.raftId),
      self: member.raftId === selfId,
    };
  }
}

function isSame(a: Told, b: Told): boolean {
  return a.member === b.member && a.leader === b.leader && a.reachable === b.reachable;
}
