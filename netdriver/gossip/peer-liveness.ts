import type { Clock } from '../../common/async/clock.ts';
import type { Logger } from '../../common/log/logger.ts';
import { CATCH_UP_MS, DISCONNECT_AFTER_MS } from './constants.ts';
import type { FailureDetector } from './liveness/failure-detector.ts';
import type { AntiEntropy } from './sync/anti-entropy.ts';
import type { GossipTransport } from './transport/transport.ts';
import type { GossipMember } from './types.ts';

export interface PeerLivenessComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly antiEntropy: AntiEntropy;
  readonly detector: FailureDetector;
  readonly transport: Pick<GossipTransport, 'disconnect'>;
}

/** Acts on the failure detector's verdicts. A returning peer counts as alive once it has been synced. */
export class PeerLiveness {
  readonly #parts: PeerLivenessComponents;
  readonly #report: (nodeId: string, alive: boolean) => void;
  readonly #returning = new Set<string>();

  constructor(
    components: PeerLivenessComponents,
    report: (nodeId: string, alive: boolean) => void,
  ) {
    this.#parts = components;
    this.#report = report;
  }

  stop(): void {
    this.#returning.clear();
  }

  members(): GossipMember[] {
    return this.#parts.detector.list().map(({ nodeId, alive }) => {
      return { nodeId, alive: alive && !this.#returning.has(nodeId) };
    });
  }

  changed(nodeId: string, alive: boolean): void {
    const { antiEntropy, clock, detector, logger } = this.#parts;
    logger.info({ nodeId, alive }, 'gossip: node liveness changed');
    if (!alive) {
      this.#disconnectUnlessBack(nodeId);
      if (!this.#returning.delete(nodeId)) this.#report(nodeId, false);
      return;
    }
    this.#returning.add(nodeId);
    const welcome = () => this.#returning.delete(nodeId) && this.#report(nodeId, true);
    // Its corrections reach the others by gossipsub: a connection from each would swamp it.
    if (detector.isNeighbour(nodeId)) {
      void antiEntropy.catchUp(nodeId, { wasDown: true }).then(welcome);
    }
    clock.setTimer(CATCH_UP_MS, welcome);
  }

  /** The peer has a new relay. Changes sent on its previous path may be lost. */
  relayed(nodeId: string): void {
    const { antiEntropy, detector, logger } = this.#parts;
    logger.debug({ nodeId, relay: detector.relayOf(nodeId) }, 'gossip: node reached by relay');
    void antiEntropy.catchUp(nodeId);
    this.#disconnectUnlessBack(nodeId);
  }

  /** The peer may only be slow, and a new connection costs more than waiting for its answer. */
  #disconnectUnlessBack(nodeId: string): void {
    const { clock, detector, transport } = this.#parts;
    clock.setTimer(DISCONNECT_AFTER_MS, () => {
      if (!detector.isAlive(nodeId) || detector.relayOf(nodeId)) transport.disconnect(nodeId);
    });
  }
}
