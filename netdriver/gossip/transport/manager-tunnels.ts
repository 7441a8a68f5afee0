import type { Duplex } from 'node:stream';

/** Rejects if the node is no known manager, is unreachable, or has no tunnel service. */
export type DialTunnel = (managerId: string, signal: AbortSignal) => Promise<Duplex>;

/**
 * Request connections to managers through port 2377, for nodes that cannot use 7946. Connects the gossip
 * transport to the gRPC client and server, which start and stop independently of it.
 */
export class ManagerTunnels {
  #dial: DialTunnel | undefined;
  #accept: ((nodeId: string, stream: Duplex) => void) | undefined;

  dialWith(dial: DialTunnel): void {
    this.#dial = dial;
  }

  acceptWith(accept: (nodeId: string, stream: Duplex) => void): void {
    this.#accept = accept;
  }

  async dial(managerId: string, signal: AbortSignal): Promise<Duplex> {
    if (!this.#dial) throw new Error('this node is not part of a swarm');
    return this.#dial(managerId, signal);
  }

  /** `nodeId` must be authenticated. */
  accept(nodeId: string, stream: Duplex): void {
    if (this.#accept) this.#accept(nodeId, stream);
    else stream.destroy();
  }
}
