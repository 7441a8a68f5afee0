import {
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  ErrProposalDropped,
  type Status,
} from 'raft-ts';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { RaftMember } from '../../../proto/gen/swarm/raft.ts';
import type { Membership } from './membership.ts';
import { newRaftId } from './raft-id.ts';

export interface MemberChangesComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly membership: Membership;
}

export interface MemberChangesInit {
  readonly self: { readonly raftId: number; readonly nodeId: string };
  /** Throws SWM_NOT_LEADER. */
  readonly checkLeader: () => void;
  readonly status: () => Status;
  readonly isReachable: (raftId: number) => boolean;
  /** Whether the member has failed to answer this leader in time. */
  readonly isSilent: (raftId: number) => boolean;
  /** Whether a Raft message from the member arrived after `at`, in monotonic milliseconds. */
  readonly heardSince: (raftId: number, at: number) => boolean;
  /** Resolves when the entry is applied; rejects when leadership is lost. */
  readonly propose: (change: ConfChangeV2) => { index: number; applied: Promise<void> };
  /** Rejects when no manager answers at the member's address. */
  readonly checkHealth: (member: { nodeId: string; addr: string }) => Promise<void>;
  /** Whether the entry at `index` was applied as a change; the core may turn it into a no-op. */
  readonly tookEffect: (index: number) => boolean;
}

export interface AddRequest {
  readonly nodeId: string;
  readonly addr: string;
  /** The Raft id that the node claims; 0 if it has no log, undefined if it may have one. */
  readonly raftId?: number;
}

type CallState = 'open' | 'answered' | 'failed';

const QUORUM_LOSS_MESSAGE =
  "can't remove member from the raft: this would result in a loss of quorum";

/** A learner within this many entries of the leader is promoted; the rest takes one round trip. */
const PROMOTE_LAG_MAX = 256;
const RETRY_MS = 50;
const RETRIES_MAX = 100;
/** After a stall of the leader, all members seem silent until they answer its next heartbeat. */
const SILENT_CHECKS_MAX = 10;

/**
 * Serializes membership changes on the leader. A new member starts as a learner, so that it does
 * not count towards the quorum before it has the log (Raft thesis 4.2.1).
 */
export class MemberChanges {
  readonly #components: MemberChangesComponents;
  readonly #init: MemberChangesInit;
  readonly #queue = new Mutex();
  #promoting = false;

  constructor(components: MemberChangesComponents, init: MemberChangesInit) {
    this.#components = components;
    this.#init = init;
  }

  /** Resolves once the node is a learner or a voter. */
  async add(request: AddRequest): Promise<RaftMember> {
    this.#init.checkLeader();
    const isSelf = request.nodeId === this.#init.self.nodeId;
    if (!isSelf) await this.#init.checkHealth(request);
    return this.#queue.run(() => this.#add(request));
  }

  /** Throws SWM_FAILED_PRECONDITION when the removal would lose the quorum. */
  remove(raftId: number): Promise<void> {
    this.#init.checkLeader();
    return this.#queue.run(() => this.#remove(raftId, true));
  }

  /**
   * Throws SWM_FAILED_PRECONDITION when the remaining members would have no quorum.
   *
   * A member that died less than an election timeout ago still counts as reachable, and without it
   * the removal could not be undone. So a quorum of the others must answer a fresh call, because
   * Raft messages that arrive now may come from a dead process. It must also send Raft messages,
   * because a manager with a failed disk still answers calls. Takes about one heartbeat interval.
   */
  async confirmRemoval(raftId: number): Promise<void> {
    const { checkLeader, isSilent, heardSince } = this.#init;
    const { clock } = this.#components;
    const askedAt = clock.monotonic();
    const calls = new Map<number, CallState>();
    const hasNotFailed = (id: number) => calls.get(id) !== 'failed';
    const mayAnswer = (id: number) => !isSilent(id) && hasNotFailed(id);
    const hasAnswered = (id: number) => calls.get(id) === 'answered' && heardSince(id, askedAt);
    // Terminates: each call is answered or fails, and each member is heard from or times out.
    for (let silentChecks = 0; ; ) {
      checkLeader();
      silentChecks = this.#isQuorumWithout(raftId, mayAnswer) ? 0 : silentChecks + 1;
      if (silentChecks > SILENT_CHECKS_MAX || !this.#isQuorumWithout(raftId, hasNotFailed)) {
        throw new SwarmError('SWM_FAILED_PRECONDITION', QUORUM_LOSS_MESSAGE);
      }
      if (silentChecks === 0 && this.#isQuorumWithout(raftId, hasAnswered)) return;
      this.#callVotersExcept(raftId, calls);
      await sleep(clock, RETRY_MS);
    }
  }

  /** Promotes learners that have caught up. Call periodically on the leader. */
  promote(): void {
    const hasLearner = this.#components.membership.all().some(({ learner }) => learner);
    if (this.#promoting || !hasLearner) return;
    const ready = this.#caughtUp();
    if (!ready) return;
    this.#promoting = true;
    this.#queue
      .run(() => this.#change(ConfChangeType.AddNode, { ...ready, learner: false }))
      .then(() => this.#components.logger.info({ member: ready }, 'manager became a voter'))
      .catch((err) => this.#components.logger.warn({ err, member: ready }, 'promotion failed'))
      .finally(() => {
        this.#promoting = false;
      });
  }

  async #add(request: AddRequest): Promise<RaftMember> {
    const { membership, random, logger } = this.#components;
    const { nodeId, addr } = request;
    const known = membership.byNodeId(nodeId);
    if (known && this.#mayKeepId(known, request)) {
      if (known.addr === addr) return known;
      const moved = { ...known, addr };
      await this.#change(ConfChangeType.UpdateNode, moved);
      return moved;
    }
    // A member that lost its log must not reuse its id, under which it has already voted.
    if (known) await this.#remove(known.raftId, false);
    const isTaken = (id: number) => membership.isRemoved(id) || membership.get(id) !== undefined;
    const member = { raftId: newRaftId(random, isTaken), nodeId, addr, learner: true };
    await this.#change(ConfChangeType.AddLearnerNode, member);
    logger.info({ member }, 'manager joined');
    return member;
  }

  #mayKeepId(known: RaftMember, { raftId }: AddRequest): boolean {
    if (raftId === undefined || raftId === known.raftId) return true;
    // If the member has acknowledged nothing yet, it is retrying after a lost response.
    const progress = this.#init.status().progress.find(({ id }) => id === known.raftId);
    return known.learner && progress?.match === 0;
  }

  async #remove(raftId: number, guarded: boolean): Promise<void> {
    const { membership, logger } = this.#components;
    const member = membership.get(raftId);
    if (!member) {
      if (membership.isRemoved(raftId)) return;
      throw new SwarmError('SWM_NOT_FOUND', `There is no Raft member with the id ${raftId}.`);
    }
    if (guarded) await this.confirmRemoval(raftId);
    await this.#change(ConfChangeType.RemoveNode, member);
    logger.info({ member }, 'manager removed from the raft members');
  }

  /** Calls the voters that are not in `calls` yet, except this manager and `raftId`. */
  #callVotersExcept(raftId: number, calls: Map<number, CallState>): void {
    const { self, status, checkHealth } = this.#init;
    for (const id of status().confState.voters) {
      if (id === raftId || id === self.raftId || calls.has(id)) continue;
      const member = this.#components.membership.get(id);
      calls.set(id, member ? 'open' : 'failed');
      if (!member) continue;
      checkHealth(member).then(
        () => calls.set(id, 'answered'),
        () => calls.set(id, 'failed'),
      );
    }
  }

  #isQuorumWithout(raftId: number, counts: (id: number) => boolean): boolean {
    const { voters } = this.#init.status().confState;
    if (!voters.includes(raftId)) return true;
    const left = voters.filter((id) => id !== raftId);
    const counted = left.filter((id) => id === this.#init.self.raftId || counts(id));
    return counted.length >= Math.floor(left.length / 2) + 1;
  }

  #caughtUp(): RaftMember | undefined {
    const { hardState, progress } = this.#init.status();
    const learner = progress.find(
      ({ id, isLearner, match, state }) =>
        isLearner &&
        this.#init.isReachable(id) &&
        state === 'StateReplicate' &&
        match + PROMOTE_LAG_MAX >= hardState.commit,
    );
    return learner && this.#components.membership.get(learner.id);
  }

  /** Retries while the core has another change pending, e.g. from an earlier leader. */
  async #change(type: ConfChangeType, member: RaftMember): Promise<void> {
    for (let i = 0; i < RETRIES_MAX; i++) {
      this.#init.checkLeader();
      const { index, applied } = this.#propose(memberChange(type, member));
      await applied;
      if (this.#init.tookEffect(index)) return;
      await sleep(this.#components.clock, RETRY_MS);
    }
    throw new SwarmError('SWM_UNAVAILABLE', 'Another Raft membership change is still in progress.');
  }

  #propose(change: ConfChangeV2): { index: number; applied: Promise<void> } {
    try {
      return this.#init.propose(change);
    } catch (error) {
      if (!(error instanceof ErrProposalDropped)) throw error;
      throw new SwarmError('SWM_UNAVAILABLE', 'A leadership transfer is in progress.', {
        cause: error,
      });
    }
  }
}

export function memberChange(type: ConfChangeType, member: RaftMember): ConfChangeV2 {
  return {
    transition: ConfChangeTransition.Auto,
    changes: [{ type, nodeId: member.raftId }],
    context: RaftMember.encode(member).finish(),
  };
}
