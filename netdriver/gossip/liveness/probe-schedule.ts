import { type Random, randomInt, shuffled } from '../../../common/base/random.ts';
import { CHECKS_PER_TURN, MONITORED_PEERS } from '../constants.ts';

/** One turn in this many also probes a peer that gives no cause, to find blocked pairs and returns. */
const SPOT_CHECK_TURNS = 5;

export interface TurnFacts {
  /** Direct paths are failing, so every peer in the sweep is in doubt. */
  readonly isDegraded: boolean;
  answers(nodeId: string): boolean;
  isInDoubt(nodeId: string): boolean;
}

/**
 * Chooses the peers to probe in each turn: all in a small cluster. In a larger one a node monitors its
 * successors on the ring of node ids, so that every node is probed each second at a constant cost. A round
 * robin over the sweep's peers adds those that are in doubt.
 */
export class ProbeSchedule {
  readonly #random: Random;
  readonly #selfId: string;
  /** Starts at this node's successor. */
  #ring: readonly string[] = [];
  /** A queue with a stable order, so that the interval between two probes of a peer is stable too. */
  readonly #sweep = new Set<string>();
  #turns = 0;

  constructor(components: { readonly random: Random }, init: { readonly selfId: string }) {
    this.#random = components.random;
    this.#selfId = init.selfId;
  }

  get probesAll(): boolean {
    return this.#ring.length <= CHECKS_PER_TURN;
  }

  setPeers(nodeIds: Iterable<string>): void {
    const sorted = [...nodeIds].sort();
    const before = sorted.filter((id) => id < this.#selfId);
    this.#ring = [...sorted.slice(before.length), ...before];
  }

  setSweep(nodeIds: ReadonlySet<string>): void {
    for (const id of this.#sweep) if (!nodeIds.has(id)) this.#sweep.delete(id);
    const added = [...nodeIds].filter((id) => !this.#sweep.has(id));
    for (const id of shuffled(this.#random, added)) this.#sweep.add(id);
  }

  /** Whether the peer is a monitored successor, or would be one if it answered. */
  monitors(nodeId: string, answers: TurnFacts['answers']): boolean {
    const matches = (id: string) => id === nodeId || answers(id);
    return firstOf(this.#ring, MONITORED_PEERS, matches).includes(nodeId);
  }

  nextTurn({ answers, isDegraded, isInDoubt }: TurnFacts): readonly string[] {
    if (this.probesAll) return this.#ring;
    const monitored = firstOf(this.#ring, MONITORED_PEERS, answers);
    const swept = firstOf(this.#sweep, CHECKS_PER_TURN, () => true);
    for (const id of swept) {
      this.#sweep.delete(id);
      this.#sweep.add(id);
    }
    const isSpotCheck = ++this.#turns % SPOT_CHECK_TURNS === 0;
    // Not from `swept`, which can be the same peers at every spot check.
    const spot = isSpotCheck ? this.#randomPeer() : [];
    return [...monitored, ...swept.filter((id) => isDegraded || isInDoubt(id)), ...spot];
  }

  #randomPeer(): string[] {
    const at = randomInt(this.#random, 0, this.#sweep.size - 1);
    return [...this.#sweep].slice(at, at + 1);
  }
}

function firstOf(ids: Iterable<string>, count: number, matches: (id: string) => boolean): string[] {
  const found: string[] = [];
  for (const id of ids) {
    if (matches(id) && found.push(id) === count) break;
  }
  return found;
}
