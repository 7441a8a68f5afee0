import { type Clock, untilNextTick } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { type Random, shuffled } from '../../common/base/random.ts';
import { FINDING_LIMITS } from '../../common/limits/findings.ts';
import type { Logger } from '../../common/log/logger.ts';

const INTERVAL_MS = 30_000;
const SUSPECT_INTERVAL_MS = 4_000;
/** Gossip needs less time than these probes take to mark a dead node. */
const FAILURE_THRESHOLD = 3;

export interface PeerWatchComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The IDs of the other nodes that gossip considers alive. */
  readonly peers: () => readonly string[];
  /** Whether the node answers over the overlay. */
  readonly probe: (nodeId: string) => Promise<boolean>;
}

/**
 * Finds nodes that are alive but unreachable over the overlay, as when a firewall drops VXLAN. Each
 * round probes the suspects and a random sample, so the traffic does not grow with the cluster.
 */
export class PeerWatch implements Startable {
  readonly #components: PeerWatchComponents;
  readonly #loop: TriggerLoop;
  /** Consecutive failures, by node ID. */
  #failures = new Map<string, number>();

  constructor(components: PeerWatchComponents) {
    this.#components = components;
    const { clock, logger } = components;
    this.#loop = new TriggerLoop(components, {
      act: async () => {
        await this.#probeRound();
        const hasSuspects = this.#failures.size > 0;
        this.#loop.fireIn(hasSuspects ? SUSPECT_INTERVAL_MS : untilNextTick(clock, INTERVAL_MS));
      },
      retryMs: INTERVAL_MS,
      onFailure: (error) => logger.warn({ err: errorMessage(error) }, 'cannot probe other nodes'),
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  unreachable(): string[] {
    return [...this.#failures].flatMap(([id, count]) => (count >= FAILURE_THRESHOLD ? [id] : []));
  }

  async #probeRound(): Promise<void> {
    const { peers, probe, random } = this.#components;
    const alive = peers();
    const suspects = alive.filter((id) => this.#failures.has(id));
    const candidates = [...new Set([...suspects, ...shuffled(random, alive)])];
    const sample = candidates.slice(0, FINDING_LIMITS.unreachablePeers.max);
    const answers = await Promise.all(sample.map((id) => probe(id)));
    const failed = sample.filter((_, index) => !answers[index]);
    this.#failures = new Map(failed.map((id) => [id, (this.#failures.get(id) ?? 0) + 1]));
  }
}
