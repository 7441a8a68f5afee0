import {
  assertInvariants,
  type ConfChangeV2,
  type Config,
  type ConfState,
  decodeConfChange,
  type Entry,
  EntryType,
  ErrProposalDropped,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  message as newMessage,
  RaftError,
  RawNode,
  type ReadState,
  type Ready,
  type SoftState,
  StateType,
  type Status,
} from 'raft-ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { LogDisk } from '../log/disk.ts';
import type { LogTail } from '../log/tail.ts';
import type { EntryId } from '../types.ts';
import { AppendThread, type AppendThreadEvents } from './append-thread.ts';
import { ApplyThread } from './apply-thread.ts';
import { ProposalQueue } from './proposal-queue.ts';

export interface RaftLoopComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly disk: LogDisk;
  readonly tail: LogTail;
}

export interface RaftLoopEvents extends Omit<AppendThreadEvents, 'durable' | 'failed'> {
  /** Queues a message for a peer. */
  send(message: Message): void;
  /** Sends the messages queued in this turn. */
  flush(): void;
  /** The core's role or leader changed, or it was elected again in a new term. */
  role(state: SoftState, term: number, lastIndex: number): void;
  apply(index: number, data: Uint8Array): void;
  /** A membership change was applied. */
  changed(entry: Entry): void;
  /** Everything up to `index` is applied. Called at least once per turn in which anything was. */
  applied(index: number): void;
  readState(state: ReadState): void;
  /** The core no longer accepts proposals. */
  dropped(): void;
  /** The disk failed; nothing more becomes durable. */
  diskFailed(error: unknown): void;
  /** The core or the state machine failed. */
  failed(error: unknown): void;
  /** Called at the beginning of each turn. */
  turn(): void;
  /** Called before a message of a peer is handled. */
  called(isFromLeader: boolean): void;
}

/** Maximum time spent applying before yielding to the event loop, in milliseconds. */
const APPLY_SLICE_MS = 5;
/** The context of a heartbeat that the leader did not send, and whose response is dropped. */
const LOCAL_HEARTBEAT = new Uint8Array(1);

/**
 * Drives the core, batching the work of one event loop turn at its end. Storage writes are
 * asynchronous (Raft thesis 10.2.1): messages are sent while the log is being written, and the core
 * is notified when entries become durable and when they are applied.
 */
export class RaftLoop {
  readonly #node: RawNode;
  readonly #tail: LogTail;
  readonly #id: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #events: RaftLoopEvents;
  readonly #append: AppendThread;
  readonly #apply: ApplyThread;
  /** Their indexes are promised, so nothing else may be appended before them. */
  readonly #proposed: ProposalQueue;
  /** From `learnCommit`, until the entry is on disk. */
  #learned: EntryId | undefined;
  #scheduled = false;
  #halted = false;
  #soft: SoftState = { lead: 0, raftState: StateType.Follower };
  #term: number;
  #appliedIndex: number;
  #appliedTerm: number;
  #confState: ConfState;

  constructor(
    components: RaftLoopComponents,
    config: Omit<Config, 'storage' | 'applied' | 'asyncStorageWrites'>,
    events: RaftLoopEvents,
  ) {
    const { tail, clock } = components;
    this.#tail = tail;
    this.#clock = clock;
    this.#logger = components.logger;
    this.#events = events;
    this.#id = config.id;
    this.#proposed = new ProposalQueue(clock, () => this.schedule());
    this.#appliedIndex = tail.manifest?.index ?? 0;
    this.#appliedTerm = tail.manifest?.term ?? 0;
    const { hardState, confState } = tail.initialState();
    this.#confState = confState;
    this.#term = hardState.term;
    this.#node = new RawNode({
      ...config,
      storage: tail,
      applied: this.#appliedIndex,
      asyncStorageWrites: true,
    });
    this.#append = new AppendThread(components, {
      manifestOf: (message) => events.manifestOf(message),
      restore: (manifest) => this.#restore(manifest),
      failed: (error) => events.diskFailed(error),
      durable: (messages) => this.#onDurable(messages),
    });
    this.#apply = new ApplyThread(
      {
        apply: (entry) => this.#applyEntry(entry),
        done: (message) => this.#respond(message),
      },
      () => clock.monotonic(),
    );
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get appliedTerm(): number {
    return this.#appliedTerm;
  }

  get confState(): ConfState {
    return this.#confState;
  }

  /** The leader's id; 0 when there is no leader or the loop has stopped. */
  get lead(): number {
    return this.#halted ? 0 : this.#soft.lead;
  }

  get isRaftLeader(): boolean {
    return !this.#halted && this.#soft.raftState === StateType.Leader;
  }

  get lastIndex(): number {
    return this.#node.lastIndex();
  }

  status(): Status {
    return this.#node.status();
  }

  /** Throws an Error that names the violated invariant. Scans the whole state. */
  assertInvariants(): void {
    assertInvariants(this.#node);
  }

  /** Advances the core by `count` ticks. */
  tick(count: number): void {
    if (this.#halted) return;
    for (let i = 0; i < count; i++) this.#node.tick();
    this.#append.flushCommit();
    this.schedule();
  }

  /**
   * Returns the entry's index. Proposals reach the core in batches, so that they travel in one
   * message; if it has stepped down by then, callers see a loss of leadership.
   */
  propose(data: Uint8Array): number {
    this.schedule();
    return this.#node.lastIndex() + this.#proposed.push(data);
  }

  /** Throws ErrProposalDropped. */
  proposeConfChange(change: ConfChangeV2): number {
    this.#flushProposals();
    this.#node.proposeConfChange(change);
    this.schedule();
    return this.#node.lastIndex();
  }

  /** Handles a message from a peer. */
  step(message: Message): void {
    if (this.#halted) return;
    this.#events.called(message.from === this.lead);
    this.#step(message);
    this.schedule();
  }

  readIndex(ctx: Uint8Array): void {
    try {
      this.#node.readIndex(ctx);
    } catch (error) {
      if (!(error instanceof ErrProposalDropped)) throw error;
    }
  }

  /** Handles the leader's report, outside of Raft's messages, that `entry` is committed. */
  learnCommit(entry: EntryId): void {
    if (entry.index <= this.#appliedIndex) return;
    this.#learned = entry;
    this.turn();
  }

  campaign(): void {
    this.#node.campaign();
    this.schedule();
  }

  forgetLeader(): void {
    this.#node.forgetLeader();
    this.schedule();
  }

  setElectionTick(ticks: number): void {
    this.#node.setElectionTick(ticks);
  }

  transferLeader(to: number): void {
    this.#flushProposals();
    this.#node.transferLeader(to);
    this.schedule();
  }

  reportUnreachable(id: number): void {
    if (this.#halted) return;
    this.#node.reportUnreachable(id);
    this.schedule();
  }

  reportSnapshot(id: number, ok: boolean): void {
    if (this.#halted) return;
    this.#node.reportSnapshot(id, ok);
    this.schedule();
  }

  /** Runs `job` while nothing else writes to the disk. */
  exclusive<T>(job: () => Promise<T>): Promise<T> {
    return this.#append.exclusive(job);
  }

  /** Schedules a `turn` at the end of the current event loop turn. */
  schedule(): void {
    if (this.#scheduled || this.#halted) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.turn();
    });
  }

  /** Starts applying entries, once the state machine has the log's initial state. */
  begin(): void {
    this.#apply.begin();
    this.turn();
  }

  /** Handles all pending work. A failure here leaves this replica in an unknown state. */
  turn(): void {
    if (this.#halted) return;
    try {
      this.#turn();
    } catch (error) {
      this.#events.failed(error);
    }
  }

  #turn(): void {
    this.#events.turn();
    if (this.#areProposalsDue()) this.#flushProposals();
    this.#commitLearned();
    const deadline = this.#clock.monotonic() + APPLY_SLICE_MS;
    let idle = false;
    while (!idle) {
      while (this.#node.hasReady()) this.#handle(this.#node.ready());
      // Send first, so that peers and the disk work while committed entries are applied.
      this.#events.flush();
      this.#append.kick();
      const before = this.#appliedIndex;
      const all = this.#apply.run(deadline);
      if (this.#appliedIndex > before) this.#events.applied(this.#appliedIndex);
      if (!all) this.schedule();
      idle = !all || this.#halted || !this.#node.hasReady();
    }
    if (!this.#halted && this.#areProposalsDue()) this.schedule();
  }

  /** Stops at once, as if the process had exited. */
  halt(): void {
    this.#halted = true;
    this.#proposed.take();
    this.#apply.stop();
  }

  /** Waits for the current write; no further write starts. */
  async stop(): Promise<void> {
    this.halt();
    await this.#append.stop();
  }

  #areProposalsDue(): boolean {
    return this.#proposed.isDue(this.isRaftLeader && this.#appliedIndex < this.#node.lastIndex());
  }

  #flushProposals(): void {
    const payloads = this.#proposed.take();
    if (payloads.length === 0) return;
    try {
      this.#node.proposeBatch(payloads);
    } catch (error) {
      if (!(error instanceof ErrProposalDropped)) throw error;
      this.#events.dropped();
    }
  }

  /**
   * Gives the core the heartbeat that the leader would send after this manager's acknowledgement. An
   * index and a term identify an entry and all before it (Log Matching, Raft 5.3), so it is safe.
   */
  #commitLearned(): void {
    if (!this.#learned || this.#learned.index > this.#tail.lastIndex()) return;
    const { index, term } = this.#learned;
    this.#learned = undefined;
    if (term !== this.#term || this.lead === 0 || this.isRaftLeader) return;
    if (index < this.#tail.firstIndex() || this.#tail.term(index) !== term) return;
    const heartbeat = { type: MessageType.Heartbeat, from: this.lead, to: this.#id, term };
    this.#step(newMessage({ ...heartbeat, commit: index, context: LOCAL_HEARTBEAT }));
  }

  #handle(ready: Ready): void {
    const term = ready.hardState?.term ?? this.#term;
    if (ready.softState || term !== this.#term) {
      this.#soft = ready.softState ?? this.#soft;
      this.#term = term;
      this.#events.role(this.#soft, term, this.#node.lastIndex());
    }
    for (const state of ready.readStates) this.#events.readState(state);
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_THREAD) this.#append.push(message);
      else if (message.to === LOCAL_APPLY_THREAD) this.#apply.push(message);
      else if (message.context !== LOCAL_HEARTBEAT) this.#events.send(message);
    }
  }

  #onDurable(messages: readonly Message[]): void {
    if (this.#halted) return;
    for (const message of messages) this.#respond(message);
    this.turn();
  }

  #respond(message: Message): void {
    for (const response of message.responses ?? []) {
      if (response.to === this.#id) this.#step(response);
      else this.#events.send(response);
    }
  }

  #step(message: Message): void {
    try {
      this.#node.step(message);
    } catch (err) {
      if (!(err instanceof RaftError)) throw err;
      this.#logger.debug({ err, type: message.type, from: message.from }, 'raft message rejected');
    }
  }

  #applyEntry(entry: Entry): void {
    const { data, index } = entry;
    if (entry.type !== EntryType.Normal) {
      const change = decodeConfChange(entry);
      // The core may append an entry of its own, to leave a joint configuration.
      this.#flushProposals();
      // A snapshot that the core accepted meanwhile may already include this change.
      this.#confState = this.#node.applyConfChange(change, index);
      this.#events.changed(entry);
    } else if (data && data.length > 0) {
      this.#events.apply(index, data);
    }
    this.#appliedIndex = index;
    this.#appliedTerm = entry.term;
  }

  /** Applies entries committed before the snapshot first, so that the state never regresses. */
  async #restore(manifest: Parameters<AppendThreadEvents['restore']>[0]): Promise<void> {
    await this.#apply.idle();
    await this.#events.restore(manifest);
    this.#appliedIndex = manifest.index;
    this.#appliedTerm = manifest.term;
    this.#confState = manifest.confState;
    this.#events.applied(manifest.index);
  }
}
