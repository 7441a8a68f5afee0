import { describeStatus, type SoftState, StateType } from 'raft-ts';
import { endsWithin } from '../../common/async/deadline.ts';
import type { Startable } from '../../common/async/startable.ts';
import { SwarmError } from '../../common/base/errors.ts';
import type { RaftMember, RaftMembership } from '../../proto/gen/swarm/raft.ts';
import * as defaults from './constants.ts';
import { leaderLost, noLeader, notLeader, raftFailed } from './errors.ts';
import type { ConsensusComponents, ConsensusInit } from './init.ts';
import { LeaderWatch } from './leadership/leader-watch.ts';
import { Leadership } from './leadership/leadership.ts';
import { Transfer } from './leadership/transfer.ts';
import { bootLog } from './log/boot.ts';
import { LogDisk } from './log/disk.ts';
import { ReserveState } from './log/reserve-state.ts';
import { ReservedLogDb, type ReserveUse } from './log/reserved-db.ts';
import { Vault } from './log/vault.ts';
import { Proposals } from './loop/proposals.ts';
import { Reads } from './loop/reads.ts';
import { Ticker } from './loop/ticker.ts';
import { AddressAnnouncer } from './membership/address-announcer.ts';
import {
  announceAddress,
  askForAddresses,
  checkHealth,
  leave,
  retryRedirects,
} from './membership/leader-client.ts';
import { type AddRequest, MemberChanges } from './membership/member-changes.ts';
import { areMembersCurrent } from './membership/members-current.ts';
import type { PeerGate } from './peer-gate.ts';
import { Replica, type Stored } from './replica.ts';
import type { Capture, SnapshotPolicy } from './snapshot/snapshotter.ts';
import type { ConsensusApi, ConsensusStats, EntryId, MemberStatus, Proposal } from './types.ts';

/**
 * One manager's part in the replicated log: drives the Raft core on a durable log and gRPC streams,
 * and tells the rest of the manager what it may rely on (see `ConsensusApi`).
 *
 *   const consensus = await Consensus.open(components, { dir, nodeId, addr, bootstrap: true });
 *   await consensus.start();
 */
export class Consensus implements ConsensusApi, Startable {
  readonly #components: ConsensusComponents;
  readonly #init: ConsensusInit;
  readonly #replica: Replica;
  readonly #reserve: ReserveState;
  readonly #leaderWatch: LeaderWatch;
  readonly #leadership: Leadership;
  readonly #proposals: Proposals;
  readonly #reads: Reads;
  readonly #changes: MemberChanges;
  readonly #transfer: Transfer;
  readonly #announcer: AddressAnnouncer;
  readonly #ticker: Ticker;
  #ticks = 0;
  #stopping: Promise<void> | undefined;
  /** Why Raft stopped on this manager, if it did. */
  #ended: SwarmError | undefined;
  #failure: SwarmError | undefined;
  /** The disk failed, but this is the only voter, so its applied state is still current. */
  #readsAlone = false;

  /**
   * Opens the log in `init.dir`, or creates one if `init` says so. Nothing runs before `start`.
   * Rejects with SWM_FAILED_PRECONDITION (no log), SWM_LOCKED (wrong key) or SWM_DAMAGED.
   */
  static async open(components: ConsensusComponents, init: ConsensusInit): Promise<Consensus> {
    const vault = new Vault(components);
    const reserve = new ReserveState();
    const { clock, logger } = components;
    const onReserveUse = (use: ReserveUse | undefined): void => reserve.set(use);
    const { openLogDb = (dir) => new ReservedLogDb({ clock, logger, onReserveUse }, dir) } =
      components;
    const disk = new LogDisk({ vault, openLogDb }, { dir: init.dir });
    const log = await bootLog({ disk, random: components.random }, init);
    return new Consensus(components, init, { disk, log, reserve });
  }

  private constructor(components: ConsensusComponents, init: ConsensusInit, stored: Stored) {
    this.#reserve = stored.reserve;
    this.#components = components;
    this.#init = init;
    this.#proposals = new Proposals(components);
    this.#leaderWatch = new LeaderWatch(components, {
      baseElectionMs: defaults.electionMs(init),
      electionMs: () => this.#replica.electionMs,
    });
    this.#leadership = new Leadership(components, { onLost: () => this.#onLeadershipLost() });
    this.#reads = this.#newReads();
    this.#replica = this.#newReplica(stored);
    this.#changes = this.#newChanges();
    this.#transfer = new Transfer({
      selfId: this.raftId,
      isRaftLeader: () => this.#replica.loop.isRaftLeader,
      status: () => this.#replica.loop.status(),
      isReachable: (id) => this.#replica.view.isReachable(id),
      transferLeader: (to) => this.#replica.loop.transferLeader(to),
    });
    this.#announcer = this.#newAnnouncer();
    this.#ticker = new Ticker(components, {
      tickMs: init.tickMs ?? defaults.TICK_MS,
      tick: (count) => this.#onTick(count),
      isUrgent: () => this.#replica.loop.isRaftLeader,
      rest: () => this.#ticksAtRest(),
    });
  }

  /** Resolves once the state machine has what was committed here before. Needs no other manager. */
  async start(): Promise<void> {
    await this.#replica.load(() => this.#ended !== undefined);
    if (this.#ended) throw this.#ended;
    const { loop } = this.#replica;
    const { voters } = loop.confState;
    if (voters.length === 1 && voters[0] === this.raftId) loop.campaign();
    this.#ticker.start();
  }

  /** Hands over leadership first if somebody can take it. */
  stop(): Promise<void> {
    this.#stopping ??= this.#handOver().then(() => this.#close());
    return this.#stopping;
  }

  /** Ends everything as a crash would: nothing is handed over. */
  abandon(): Promise<void> {
    this.#stopping ??= this.#close();
    return this.#stopping;
  }

  get raftId(): number {
    return this.#replica.raftId;
  }

  get isLeader(): boolean {
    return this.#leadership.isLeader;
  }

  /** The highest index the state machine has applied. */
  get appliedIndex(): number {
    return this.#replica.loop.appliedIndex;
  }

  /** Set while the log's disk is full. */
  get reserveUse(): ReserveUse | undefined {
    return this.#reserve.use;
  }

  /** Why Raft failed on this manager, if it did. */
  get failure(): SwarmError | undefined {
    return this.#failure;
  }

  onReserveUse(listener: () => void): () => void {
    return this.#reserve.listen(listener);
  }

  /** For the gRPC services: what peers send. */
  get peers(): PeerGate {
    return this.#replica.peers;
  }

  propose(data: Uint8Array): Proposal {
    this.#checkLeader();
    this.#proposals.checkRoom(data.length);
    const index = this.#replica.loop.propose(data);
    return { index, committed: this.#proposals.add(index, data.length) };
  }

  /** The last applied entry, for another manager's `learnCommit`. */
  get lastApplied(): EntryId {
    const { appliedIndex, appliedTerm } = this.#replica.loop;
    return { index: appliedIndex, term: appliedTerm };
  }

  /** Applies the log up to `entry`, which another manager has applied, as soon as it is on disk here. */
  learnCommit(entry: EntryId): void {
    this.#replica.loop.learnCommit(entry);
  }

  leader(): MemberStatus | undefined {
    return this.#replica.view.leader();
  }

  members(): readonly MemberStatus[] {
    return this.#replica.view.all();
  }

  /** For how many milliseconds to wait for a leader; 0 when there has been none for long. */
  get nextLeaderMs(): number {
    return this.#leaderWatch.nextLeaderMs;
  }

  /** The members and the ids of removed ones, as the log has them. */
  membership(): RaftMembership {
    return this.#replica.membership.record();
  }

  onLeadership(listener: (isLeader: boolean) => void): () => void {
    return this.#leadership.listen(listener);
  }

  onMembers(listener: () => void): () => void {
    return this.#replica.view.listen(listener);
  }

  readIndex(signal?: AbortSignal): Promise<number> {
    if (this.#readsAlone) return Promise.resolve(this.appliedIndex);
    if (this.#ended) return Promise.reject(this.#ended);
    return this.#reads.read(signal);
  }

  /** Learns from the manager at `addr` where the unreachable members are now. */
  async discoverPeers(addr: string): Promise<void> {
    const lost = this.members().filter(({ reachable }) => !reachable);
    const addresses = await askForAddresses(this.#components, addr, lost);
    for (const { raftId, nodeId } of lost) {
      this.peers.hint(raftId, { nodeId, addr: addresses.get(raftId) ?? '' });
    }
  }

  addMember(request: AddRequest): Promise<RaftMember> {
    return this.#changes.add(request);
  }

  async removeMember(raftId: number): Promise<void> {
    this.#checkLeader();
    if (raftId !== this.raftId) return this.#changes.remove(raftId);
    await this.#changes.confirmRemoval(raftId);
    await this.#transfer.start();
    return retryRedirects(this.#components.clock, async () => {
      await this.readIndex();
      const leader = this.leader();
      if (!leader) throw noLeader(this.members());
      await leave(this.#components, leader);
    });
  }

  async confirmRemoval(raftId: number): Promise<void> {
    this.#checkLeader();
    await this.#changes.confirmRemoval(raftId);
  }

  /** `among` limits the candidates to these Raft IDs. */
  async transferLeadership(signal?: AbortSignal, among?: readonly number[]): Promise<void> {
    this.#checkLeader();
    await this.#transfer.start(signal, among);
  }

  /** Scales the election timeout to a swarm of so many nodes. The heartbeat interval stays. */
  setSwarmSize(nodes: number): void {
    this.#replica.setElectionMultiplier(defaults.electionMultiplier(nodes));
  }

  setSnapshotPolicy(policy: SnapshotPolicy): void {
    this.#replica.snapshotter.setPolicy(policy);
  }

  /**
   * Seals everything on disk with the current key of the key ring. When it resolves, the older keys
   * are not needed any more.
   */
  rotateKeys(): Promise<void> {
    return this.#replica.reseal();
  }

  /** What has been applied here as of this call, for a backup. */
  capture(): Capture {
    return this.#replica.capture();
  }

  stats(): ConsensusStats {
    const { loop, logStart } = this.#replica;
    const { term, commit } = loop.status().hardState;
    const { appliedIndex, lastIndex } = loop;
    const pendingBytes = this.#proposals.bytes;
    return { term, commitIndex: commit, appliedIndex, lastIndex, ...logStart, pendingBytes };
  }

  /** The core's state as human-readable text. */
  describe(): string {
    return describeStatus(this.#replica.loop.status());
  }

  /** Throws when an invariant of the core is violated. For simulations. */
  assertInvariants(): void {
    this.#replica.loop.assertInvariants();
  }

  #newReplica(stored: Stored): Replica {
    return new Replica(this.#components, this.#init, stored, {
      turn: () => this.#reads.pump(),
      called: (isFromLeader) => this.#ticker.wake(isFromLeader),
      role: (state, term, lastIndex) => this.#onRole(state, term, lastIndex),
      applied: (index) => {
        this.#leadership.applied(index);
        this.#proposals.applied(index);
        this.#reads.applied(index);
      },
      readState: ({ requestCtx, index }) => this.#reads.answered(requestCtx, index),
      dropped: () => this.#leadership.lost(),
      removed: () => this.#onRemoved(),
      diskFailed: (error) => this.#onDiskFailed(error),
      failed: (error) => this.#fail(error),
      areMembersCurrent: () =>
        areMembersCurrent(this.#components.clock, {
          read: (signal) => this.readIndex(signal),
          isLeaderless: () => !this.#ended && this.#leaderWatch.isLeaderless,
        }),
    });
  }

  #newReads(): Reads {
    return new Reads(this.#components, {
      request: (ctx) => this.#replica.loop.readIndex(ctx),
      noLeaderError: () => (this.nextLeaderMs > 0 ? undefined : noLeader(this.members())),
      wake: () => this.#replica.loop.schedule(),
      appliedIndex: () => this.appliedIndex,
    });
  }

  #newChanges(): MemberChanges {
    const { loop, membership, view } = this.#replica;
    return new MemberChanges(
      { ...this.#components, membership },
      {
        self: { raftId: this.raftId, nodeId: this.#init.nodeId },
        checkLeader: () => this.#checkLeader(),
        status: () => loop.status(),
        isReachable: (id) => view.isReachable(id),
        isSilent: (id) => view.isSilent(id),
        heardSince: (id, at) => view.heardSince(id, at),
        propose: (change) => {
          const index = loop.proposeConfChange(change);
          return { index, applied: this.#proposals.add(index, 0) };
        },
        checkHealth: (member) => checkHealth(this.#components, member),
        tookEffect: (index) => this.#replica.lastChangeIndex === index,
      },
    );
  }

  #newAnnouncer(): AddressAnnouncer {
    const { raftId } = this;
    return new AddressAnnouncer(this.#components, {
      addr: this.#init.addr,
      self: () => this.#replica.membership.get(raftId),
      leader: () => this.leader(),
      announce: (leader, moved) =>
        leader.self
          ? this.addMember(moved)
          : announceAddress(this.#components, leader, { raftId, addr: moved.addr }),
    });
  }

  #onTick(count: number): void {
    const { loop, view } = this.#replica;
    const { electionTicks = defaults.ELECTION_TICKS } = this.#init;
    const elections = Math.floor(this.#ticks / electionTicks);
    this.#ticks += count;
    loop.tick(count);
    this.#reads.tick();
    this.#transfer.check();
    view.refresh();
    if (this.isLeader) this.#changes.promote();
    if (Math.floor(this.#ticks / electionTicks) === elections) return;
    this.#announcer.check();
    const { fault } = loop.status();
    if (fault) this.#fail(new Error(fault));
  }

  /** Ticks between the leader's heartbeats, or between a follower's checks of its election timer. */
  #ticksAtRest(): number {
    const { confState, isRaftLeader, lead } = this.#replica.loop;
    if (lead === 0 || this.#transfer.active || confState.learners.length > 0) return 1;
    if (isRaftLeader) return defaults.heartbeatTicks(this.#init);
    return Math.ceil((this.#init.electionTicks ?? defaults.ELECTION_TICKS) / 2);
  }

  #onRole(state: SoftState, term: number, lastIndex: number): void {
    const leads = state.raftState === StateType.Leader;
    this.#replica.view.setLeading(leads);
    if (leads) this.#leadership.elected(term, lastIndex);
    else this.#leadership.lost();
    this.#leaderWatch.set(state.lead);
    if (state.lead !== 0) this.#reads.leaderChanged();
    this.#transfer.check();
    this.#replica.view.refresh();
  }

  #onLeadershipLost(): void {
    this.#components.stateMachine.discardProposals();
    this.#proposals.rejectAll(leaderLost(this.#ended));
  }

  #onRemoved(): void {
    if (this.#ended) return;
    const message = 'This node is no longer a manager: it was removed from the Raft members.';
    this.#components.logger.warn({ raftId: this.raftId }, 'removed from the raft members');
    this.#end(new SwarmError('SWM_NOT_MANAGER', message));
    this.#init.onRemoved?.();
  }

  /** Acknowledges nothing more. Heartbeats need no disk, so leadership is transferred first. */
  #onDiskFailed(error: unknown): void {
    if (this.#ended || this.#stopping) return;
    this.#components.logger.error({ err: error }, 'the raft log cannot be written');
    void this.#handOver().then(() => {
      if (this.#ended || this.#stopping) return;
      const { voters } = this.#replica.loop.confState;
      this.#readsAlone = voters.length === 1 && voters[0] === this.raftId;
      this.#fail(error);
    });
  }

  #fail(error: unknown): void {
    if (this.#ended || this.#stopping) return;
    const ended = raftFailed(error, this.#init);
    this.#components.logger.error({ err: error }, 'raft failed');
    this.#failure = ended;
    this.#end(ended);
    this.#init.onFailure?.(ended);
  }

  /** Stops voting and acknowledging, and fails pending calls with `reason`. */
  #end(reason: SwarmError): void {
    this.#ended ??= reason;
    this.#ticker.stop();
    this.#replica.silence(reason);
    this.#leadership.lost();
    this.#reads.close(reason);
    this.#transfer.close(reason);
    // Also wakes callers that are waiting for a leader.
    this.#replica.view.refresh();
  }

  /** Transfers leadership if there is another voter; the core aborts after an election timeout. */
  async #handOver(): Promise<void> {
    const { loop } = this.#replica;
    if (!loop.isRaftLeader || loop.confState.voters.length < 2) return;
    // The core gives up after an election timeout, which is too long to wait in a large swarm.
    const timeoutMs = 2 * defaults.electionMs(this.#init);
    await endsWithin(this.#components.clock, timeoutMs, this.#transfer.start()).catch(
      () => undefined,
    );
  }

  async #close(): Promise<void> {
    this.#readsAlone = false;
    this.#end(new SwarmError('SWM_UNAVAILABLE', 'This manager is stopping.'));
    await this.#replica.close();
  }

  #checkLeader(): void {
    if (this.#ended) throw this.#ended;
    if (this.isLeader && !this.#transfer.active) return;
    throw notLeader(this.leader());
  }
}
