import type { TLSSocket } from 'node:tls';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import type { GossipPeer } from '../../../proto/gen/swarm/dispatcher.ts';
import type { LinkProtocol } from './member-sockets.ts';

/** Gets each new connection of a protocol, and who is at its other end: that is proven. */
export type AcceptLink = (peer: GossipPeer, connection: TLSSocket) => void;

/** What opens connections while this node is a member of a swarm. */
export interface LinkDialer {
  /** Rejects when the node is no peer, is not reached, or takes no such connections. */
  dialLink(nodeId: string, protocol: LinkProtocol, signal: AbortSignal): Promise<TLSSocket>;
}

/**
 * Connections from member to member for whatever is no gossip, through the port of gossip. They end when
 * one of the two leaves the swarm, or is a manager no longer.
 */
export class MemberLinks {
  readonly #accepting = new Map<LinkProtocol, AcceptLink>();
  #dialer: LinkDialer | undefined;

  /** Takes the connections of a protocol from now on; before, they are refused. */
  serve(protocol: LinkProtocol, accept: AcceptLink): void {
    this.#accepting.set(protocol, accept);
  }

  /** Throws SWM_UNAVAILABLE. */
  async dial(nodeId: string, protocol: LinkProtocol, signal: AbortSignal): Promise<TLSSocket> {
    try {
      if (!this.#dialer) throw new Error('this node is not part of a swarm');
      return await this.#dialer.dialLink(nodeId, protocol, signal);
    } catch (error) {
      signal.throwIfAborted();
      const message = `node ${nodeId} is unreachable: ${errorMessage(error)}`;
      throw new SwarmError('SWM_UNAVAILABLE', message, { cause: error });
    }
  }

  /** For the transport of gossip: each membership has its own. */
  follow(dialer: LinkDialer): void {
    this.#dialer = dialer;
  }

  takes(protocol: LinkProtocol): boolean {
    return this.#accepting.has(protocol);
  }

  accept(protocol: LinkProtocol, peer: GossipPeer, connection: TLSSocket): void {
    this.#accepting.get(protocol)?.(peer, connection);
  }
}
