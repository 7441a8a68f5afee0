import { mix } from '../base/hash.ts';
import { FULL_MESH_MAX, NEIGHBOURS, NEIGHBOURS_PER_NETWORK } from './constants.ts';

export interface NeighbourFacts {
  /** This node's networks. */
  readonly networks: readonly string[];
  networksOf(nodeId: string): Iterable<string>;
  isAlive(nodeId: string): boolean;
}

/**
 * Orders peers by rendezvous hashing. The hash of a pair is symmetric, so most choices are mutual, and a
 * node that joins changes the neighbours of only a few others.
 */
export function rankPeers(selfId: string, peerIds: readonly string[]): string[] {
  const own = fnv1a(selfId);
  return peerIds
    .map((nodeId) => ({ nodeId, rank: mix(own + fnv1a(nodeId)) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ nodeId }) => nodeId);
}

/**
 * The peers that a node stays connected to: all in a small cluster. In a large one, its best-ranked peers,
 * and the best-ranked on each of its networks, because gossipsub forwards a topic only among subscribers.
 */
export function neighboursOf(ranked: readonly string[], facts: NeighbourFacts): Set<string> {
  if (ranked.length <= FULL_MESH_MAX) return new Set(ranked);
  const cluster = new Quota(NEIGHBOURS);
  const open = new Map(facts.networks.map((id) => [id, new Quota(NEIGHBOURS_PER_NETWORK)]));
  const chosen = new Set<string>();
  for (const nodeId of ranked) {
    if (cluster.isFull && open.size === 0) break;
    const isAlive = facts.isAlive(nodeId);
    if (cluster.take(isAlive)) chosen.add(nodeId);
    for (const networkId of facts.networksOf(nodeId)) {
      const quota = open.get(networkId);
      if (quota?.take(isAlive)) chosen.add(nodeId);
      if (quota?.isFull) open.delete(networkId);
    }
  }
  return chosen;
}

/** Takes the first `size` peers, whose return must be noticed, and a live substitute for each that is down. */
class Quota {
  readonly #size: number;
  #seen = 0;
  #alive = 0;

  constructor(size: number) {
    this.#size = size;
  }

  get isFull(): boolean {
    return this.#alive >= this.#size;
  }

  take(isAlive: boolean): boolean {
    if (this.isFull) return false;
    if (isAlive) this.#alive += 1;
    return ++this.#seen <= this.#size || isAlive;
  }
}

function fnv1a(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}
