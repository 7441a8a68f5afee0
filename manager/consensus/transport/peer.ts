import { type Message, MessageType } from 'raft-ts';
import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { RaftMessage } from '../../../proto/gen/swarm/raft.ts';
import type { Dialer, ManagerAddress } from './dial.ts';
import { type ConnectionEnd, PeerConnection } from './peer-connection.ts';
import { toWire, wireSize } from './wire.ts';

export interface PeerComponents extends Dialer {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface PeerEvents {
  /** The peer became reachable or unreachable. */
  reachability(raftId: number): void;
  /** Messages to the peer were lost. */
  unreachable(raftId: number): void;
  /** The peer's host refused the connection: the process is not running. */
  refused(raftId: number): void;
  /** The peer reports that this manager was removed. */
  removed(): void;
}

export interface PeerInit {
  readonly raftId: number;
  readonly nodeId: string;
  readonly addr: string;
  readonly self: { readonly raftId: number; readonly addr: string };
  readonly events: PeerEvents;
}

const QUEUE_MAX = 4096;
const BATCH_BYTES = 1024 * 1024;
/** How long a commit notification waits to piggyback on an append. */
const COMMIT_DELAY_MS = 10;
const RECONNECT: BackoffPolicy = { initialMs: 50, maxMs: 1000, jitter: [0.5, 1] };
/**
 * Timeout for establishing a stream. It doubles after each timeout, because an overloaded host
 * might otherwise never finish the handshakes.
 */
const ESTABLISH: BackoffPolicy = { initialMs: 3_000, maxMs: 12_000 };

/**
 * Sends messages to one peer over a stream that reconnects whenever it ends. Messages of one event
 * loop turn are batched. Nothing is buffered for an unreachable peer, because Raft retransmits.
 */
export class Peer {
  readonly raftId: number;
  readonly #components: PeerComponents;
  readonly #init: PeerInit;
  #nodeId: string;
  #addr: string;
  #connection: PeerConnection | undefined;
  #up = false;
  #blocked = false;
  #queue: RaftMessage[] = [];
  #queueSizes: number[] = [];
  /**
   * A delayed commit notification (an append without entries). Clients often write again right
   * after a response; the next append then carries the commit index, and neither this message nor
   * its acknowledgement delays that write. A follower with a waiting client does not depend on it:
   * the responses to forwarded writes and to reads carry the commit index too.
   */
  #commit: Message | undefined;
  #commitTimer: Timer | undefined;
  #retry: Timer | undefined;
  #failures = 0;
  #timeouts = 0;
  #connectingSince = 0;
  #closed = false;

  constructor(components: PeerComponents, init: PeerInit) {
    this.raftId = init.raftId;
    this.#components = components;
    this.#init = init;
    this.#nodeId = init.nodeId;
    this.#addr = init.addr;
    this.#connect();
  }

  /** Whether the stream is established. */
  get up(): boolean {
    return this.#up;
  }

  get addr(): string {
    return this.#addr;
  }

  get nodeId(): string {
    return this.#nodeId;
  }

  /** Reconnects to the new address immediately. */
  moveTo({ nodeId, addr }: ManagerAddress): void {
    if (this.#closed || (nodeId === this.#nodeId && addr === this.#addr)) return;
    this.#nodeId = nodeId;
    this.#addr = addr;
    this.#drop();
    this.#connect();
  }

  /**
   * Call when the peer is known to be alive. Skips the reconnect backoff, and restarts a
   * long-running attempt, which may have started while the peer was down.
   */
  wake(): void {
    const age = this.#components.clock.monotonic() - this.#connectingSince;
    if (this.#closed || this.#up || (!this.#retry && age < ESTABLISH.initialMs)) return;
    this.#drop();
    this.#connect();
  }

  /** Queues a message for the next `flush`. */
  send(message: Message): void {
    if (!this.#connection || this.#queue.length >= QUEUE_MAX) {
      this.#init.events.unreachable(this.raftId);
      return;
    }
    const isAppend = message.type === MessageType.App;
    if (isAppend && this.#commit && includes(message, this.#commit)) this.#commit = undefined;
    if (isAppend && message.entries.length === 0) {
      this.#holdCommit(message);
      return;
    }
    this.#releaseCommit();
    this.#push(message);
  }

  flush(): void {
    while (this.#up && !this.#blocked && this.#queue.length > 0) {
      const count = this.#batchLength();
      this.#queueSizes.splice(0, count);
      this.#blocked = !this.#connection!.write(this.#queue.splice(0, count));
    }
  }

  close(): void {
    this.#closed = true;
    this.#drop();
  }

  #push(message: Message): void {
    this.#queue.push(toWire(message));
    this.#queueSizes.push(wireSize(message));
  }

  #holdCommit(message: Message): void {
    if (this.#commit) this.#push(this.#commit);
    this.#commit = message;
    this.#commitTimer ??= this.#components.clock.setTimer(COMMIT_DELAY_MS, () => {
      this.#releaseCommit();
      this.flush();
    });
  }

  #releaseCommit(): void {
    if (this.#commit) this.#push(this.#commit);
    this.#commit = undefined;
    this.#commitTimer?.cancel();
    this.#commitTimer = undefined;
  }

  #batchLength(): number {
    let bytes = 0;
    const over = this.#queueSizes.findIndex((size) => {
      bytes += size;
      return bytes > BATCH_BYTES;
    });
    return over < 0 ? this.#queue.length : Math.max(1, over);
  }

  #connect(): void {
    this.#retry = undefined;
    this.#connectingSince = this.#components.clock.monotonic();
    const { self } = this.#init;
    const init = {
      place: { nodeId: this.#nodeId, addr: this.#addr },
      from: self.raftId,
      to: this.raftId,
      fromAddr: self.addr,
      limitMs: backoffMs(ESTABLISH, this.#timeouts + 1),
    };
    this.#connection = new PeerConnection(this.#components, init, {
      up: () => {
        this.#up = true;
        this.#failures = 0;
        this.#timeouts = 0;
        this.#init.events.reachability(this.raftId);
        this.flush();
      },
      drain: () => {
        this.#blocked = false;
        this.flush();
      },
      end: (reason, error) => this.#onEnd(reason, error),
    });
  }

  #onEnd(reason: ConnectionEnd, error: Error): void {
    const { logger, clock, random } = this.#components;
    const { events } = this.#init;
    logger.debug({ peer: this.raftId, addr: this.#addr, err: error }, 'raft stream ended');
    const wasUp = this.#up;
    this.#drop();
    events.unreachable(this.raftId);
    if (wasUp) events.reachability(this.raftId);
    if (reason === 'removed') events.removed();
    if (reason === 'refused') events.refused(this.raftId);
    if (this.#closed || reason === 'removed') return;
    if (reason === 'late') this.#timeouts++;
    // The first reconnect is immediate: it distinguishes a dead process from a lost connection.
    const delay = wasUp ? 0 : backoffMs(RECONNECT, ++this.#failures, random);
    this.#retry = clock.setTimer(delay, () => this.#connect());
  }

  #drop(): void {
    this.#retry?.cancel();
    this.#retry = undefined;
    this.#commitTimer?.cancel();
    this.#commitTimer = undefined;
    this.#commit = undefined;
    this.#connection?.close();
    this.#connection = undefined;
    this.#up = false;
    this.#blocked = false;
    this.#queue = [];
    this.#queueSizes = [];
  }
}

/** Whether `later` supersedes `append`, for a follower whose log matches so far. */
function includes(later: Message, append: Message): boolean {
  return later.term === append.term && later.index >= append.index && later.commit >= append.commit;
}
