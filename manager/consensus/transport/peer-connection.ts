import { type ClientDuplexStream, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import { isRemovedFromSwarm } from '../../../common/cluster/removed-node.ts';
import type {
  RaftClient,
  RaftMessage,
  RaftMessageBatch,
  RaftStreamAck,
} from '../../../proto/gen/swarm/raft.ts';
import { type Dialer, type ManagerAddress, raftClient } from './dial.ts';
import { FROM_KEY, MEMBER_REMOVED, SENDER_ADDR_KEY, TO_KEY } from './raft-metadata.ts';

/** Why a connection ended. */
export type ConnectionEnd =
  /** The peer reports that this manager is no longer a member. */
  | 'removed'
  /** The peer's host refused the connection: the process has exited. */
  | 'refused'
  /** The stream was not established in time. */
  | 'late'
  | 'lost';

export interface PeerConnectionEvents {
  up(): void;
  /** The stream accepts messages again. */
  drain(): void;
  /** Called once, even if the stream was never established, but not after `close`. */
  end(reason: ConnectionEnd, error: ServiceError): void;
}

export interface PeerConnectionComponents extends Dialer {
  readonly clock: Clock;
}

export interface PeerConnectionInit {
  readonly place: ManagerAddress;
  /** The Raft ids of both ends, and this manager's address. */
  readonly from: number;
  readonly to: number;
  readonly fromAddr: string;
  /** Timeout for establishing the stream. */
  readonly limitMs: number;
}

/** One attempt at a stream to a peer. Not reusable. */
export class PeerConnection {
  readonly #client: RaftClient;
  readonly #call: ClientDuplexStream<RaftMessageBatch, RaftStreamAck>;
  readonly #timer: Timer;
  #ended = false;

  constructor(
    components: PeerConnectionComponents,
    init: PeerConnectionInit,
    events: PeerConnectionEvents,
  ) {
    this.#client = raftClient(components, init.place);
    const metadata = new Metadata();
    metadata.set(FROM_KEY, String(init.from));
    metadata.set(TO_KEY, String(init.to));
    metadata.set(SENDER_ADDR_KEY, init.fromAddr);
    const call = this.#client.streamMessages(metadata);
    this.#call = call;
    const end = (error: ServiceError) => {
      if (this.#ended) return;
      this.close();
      events.end(isLate ? 'late' : endReason(error), error);
    };
    let isLate = false;
    this.#timer = components.clock.setTimer(init.limitMs, () => {
      isLate = true;
      call.cancel();
    });
    call.once('data', () => {
      this.#timer.cancel();
      if (!this.#ended) events.up();
    });
    call.on('data', () => undefined);
    call.on('drain', () => {
      if (!this.#ended) events.drain();
    });
    call.on('error', end);
    call.on('end', () => end(endedByPeer()));
  }

  /** Returns false on backpressure: wait for `drain`. */
  write(messages: readonly RaftMessage[]): boolean {
    return this.#call.write({ messages });
  }

  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#timer.cancel();
    this.#call.cancel();
    this.#client.close();
  }
}

function endReason(error: ServiceError): ConnectionEnd {
  if (error.code === status.NOT_FOUND && error.details === MEMBER_REMOVED) return 'removed';
  // Calls from a node that was removed from the swarm are refused before they reach Raft.
  if (error.code === status.PERMISSION_DENIED && isRemovedFromSwarm(error.details)) {
    return 'removed';
  }
  if (error.code === status.UNAVAILABLE && error.details?.includes('ECONNREFUSED'))
    return 'refused';
  return 'lost';
}

function endedByPeer(): ServiceError {
  const details = 'the peer ended the stream';
  return Object.assign(new Error(details), {
    code: status.UNAVAILABLE,
    details,
    metadata: new Metadata(),
  });
}
