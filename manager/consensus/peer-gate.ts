import { MessageType } from 'raft-ts';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { SwarmError } from '../../common/base/errors.ts';
import type { RaftMessage, RaftSnapshotChunk } from '../../proto/gen/swarm/raft.ts';
import type { RaftLoop } from './loop/raft-loop.ts';
import type { MembersView } from './membership/members-view.ts';
import type { Membership } from './membership/membership.ts';
import type { SnapshotExchange } from './snapshot/exchange.ts';
import type { ManagerAddress } from './transport/dial.ts';
import { MEMBER_REMOVED } from './transport/raft-metadata.ts';
import type { Transport } from './transport/transport.ts';
import { fromWire } from './transport/wire.ts';

/** Who opened a stream, and what it says of itself. */
export interface PeerIdentity {
  readonly nodeId: string;
  /** As far as its certificate and the store of this manager say. */
  readonly isManager: boolean;
  /** Raft ids of the sender, and of whom it means to talk to. */
  readonly from: number;
  readonly to: number;
  readonly addr: string;
}

export interface PeerGateComponents {
  readonly clock: Clock;
  readonly membership: Membership;
  readonly view: MembersView;
  readonly transport: Transport;
  readonly loop: RaftLoop;
  readonly exchange: SnapshotExchange;
}

export interface PeerGateInit {
  readonly raftId: number;
  /**
   * Resolves with true when the members that are applied here are all that there are now, and with
   * false when there has been no leader for too long who could say so. Rejects when it cannot tell yet.
   */
  readonly areMembersCurrent: () => Promise<boolean>;
}

type End = (error: SwarmError) => void;

const CONFIRM_MS = 1_000;
/** Several heartbeats: a member that has moved is silent at its old address for longer. */
const MOVED_AFTER_MS = 1_500;

/** What peers send: lets in who may talk to this manager, and passes it on. */
export class PeerGate {
  readonly #components: PeerGateComponents;
  readonly #init: PeerGateInit;
  readonly #raftId: number;
  /** The open streams, and whose they are. */
  readonly #streams = new Map<End, number>();
  /** The address in each member's latest stream. */
  readonly #senders = new Map<number, string>();
  #closed: SwarmError | undefined;

  constructor(components: PeerGateComponents, init: PeerGateInit) {
    this.#components = components;
    this.#init = init;
    this.#raftId = init.raftId;
  }

  /**
   * Registers a stream, which `end` will end if it has to. Resolves with what to call when it is over.
   * Rejects with SWM_NOT_FOUND for a removed member, and with other errors for whoever is not to talk to
   * this manager, or not yet.
   */
  async accept(peer: PeerIdentity, end: End): Promise<() => void> {
    this.#check(peer);
    const isNamed = () => this.#components.membership.get(peer.from) !== undefined;
    // Its messages were let in before. The snapshot that names it may be what comes now.
    const isHeard = peer.isManager && [...this.#streams.values()].includes(peer.from);
    if (!isNamed() && !isHeard) {
      await this.#admitUnnamed(peer, isNamed);
      this.#check(peer);
    }
    this.#refuseClone(peer);
    const { nodeId, addr } = peer;
    if (addr) this.#senders.set(peer.from, addr);
    this.#components.transport.hint(peer.from, { nodeId, addr });
    this.#streams.set(end, peer.from);
    if (!isNamed()) void this.#confirm(isNamed, end);
    return () => this.#streams.delete(end);
  }

  receive(from: number, messages: readonly RaftMessage[]): void {
    if (this.#closed) return;
    const { view, loop } = this.#components;
    view.heard(from);
    for (const wire of messages) {
      const message = fromWire(wire);
      if (!message || message.from !== from || message.to !== this.#raftId) continue;
      // The data of a snapshot would be missing.
      if (message.type !== MessageType.Snap) loop.step(message);
    }
  }

  /** Resolves when the snapshot is stored and the core has seen it. */
  receiveSnapshot(
    from: number,
    stream: AsyncIterable<RaftSnapshotChunk>,
    cancel: () => void,
  ): Promise<void> {
    const { view, exchange } = this.#components;
    view.heard(from);
    return exchange.receive({ from, to: this.#raftId }, stream, cancel);
  }

  /** Where a member is, for one that does not know it. */
  addressOf(raftId: number): string | undefined {
    const { membership, transport } = this.#components;
    return transport.locate(raftId)?.addr ?? membership.get(raftId)?.addr;
  }

  /** Dials a member at an address that the log does not have yet. */
  hint(raftId: number, place: ManagerAddress): void {
    this.#components.transport.hint(raftId, place);
  }

  /** Tells removed members what they are. */
  dismiss(raftId: number): void {
    for (const [end, from] of [...this.#streams]) if (from === raftId) this.#end(end, removed());
  }

  close(reason: SwarmError): void {
    this.#closed = reason;
    for (const end of [...this.#streams.keys()]) this.#end(end, reason);
  }

  #check({ from, to, nodeId }: PeerIdentity): void {
    const { membership } = this.#components;
    if (this.#closed) throw this.#closed;
    if (membership.isRemoved(from)) throw removed();
    if (to !== this.#raftId) {
      const message = `This manager has the Raft id ${this.#raftId}, and not ${to}.`;
      throw new SwarmError('SWM_FAILED_PRECONDITION', message);
    }
    const member = membership.get(from);
    if (member && member.nodeId !== nodeId) {
      const message = `The Raft id ${from} belongs to node ${member.nodeId}, not ${nodeId}.`;
      throw new SwarmError('SWM_PERMISSION_DENIED', message);
    }
  }

  #refuseClone({ from, addr }: PeerIdentity): void {
    const { clock, view } = this.#components;
    const known = this.#senders.get(from);
    if (!addr || !known || known === addr || ![...this.#streams.values()].includes(from)) return;
    if (!view.heardSince(from, clock.monotonic() - MOVED_AFTER_MS)) return;
    throw new SwarmError('SWM_UNAVAILABLE', `The Raft member ${from} is connected from ${known}.`);
  }

  /**
   * Throws unless a sender that the log does not name may be a member all the same. Where there is a
   * leader, the log can be brought up to date, and decides. Where there is none, this manager may have
   * missed that others took the places of those it knows, and without them it would never hear of it.
   */
  async #admitUnnamed({ isManager }: PeerIdentity, isNamed: () => boolean): Promise<void> {
    if (!isManager) {
      throw new SwarmError('SWM_PERMISSION_DENIED', 'Only managers may send Raft messages.');
    }
    const isUpToDate = await this.#areMembersCurrentOr(isNamed);
    if (isUpToDate && !isNamed()) throw noMember();
  }

  /** Stops waiting once the sender is a known member: if it leads, the read needs its stream. */
  #areMembersCurrentOr(isNamed: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const unsubscribe = this.#components.view.listen(() => isNamed() && resolve(true));
      this.#init.areMembersCurrent().then(resolve, reject).finally(unsubscribe);
    });
  }

  /** Ends the stream of one that was let in without being named, if it turns out to be no member. */
  async #confirm(isNamed: () => boolean, end: End): Promise<void> {
    while (this.#streams.has(end) && !isNamed()) {
      await sleep(this.#components.clock, CONFIRM_MS);
      const isUpToDate = await this.#init.areMembersCurrent().catch(() => false);
      if (isUpToDate && !isNamed() && this.#streams.has(end)) this.#end(end, noMember());
    }
  }

  #end(end: End, error: SwarmError): void {
    this.#streams.delete(end);
    end(error);
  }
}

function removed(): SwarmError {
  return new SwarmError('SWM_NOT_FOUND', MEMBER_REMOVED);
}

/** Whoever is about to become one asks again. */
function noMember(): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', 'The sender is not currently a Raft member.');
}
