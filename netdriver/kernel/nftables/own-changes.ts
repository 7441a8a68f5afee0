import type { Netns } from '../types.ts';

/**
 * Distinguishes our nftables transactions from external ones. The kernel numbers the transactions of each
 * namespace, so ours is expected to get the next generation. If another program commits first, the order is
 * unknown and the namespace counts as changed.
 */
export class OwnChanges {
  readonly #own = new Map<Netns, Set<number>>();
  readonly #mixed = new Set<Netns>();

  /** Runs `change`, which makes one transaction. `generation` reads the number of the last one. */
  async make<T>(netns: Netns, generation: () => number, change: () => Promise<T>): Promise<T> {
    const number = generation() + 1;
    const own = this.#own.get(netns) ?? new Set();
    this.#own.set(netns, own.add(number));
    try {
      const result = await change();
      if (generation() !== number) this.#mixed.add(netns);
      return result;
    } catch (error) {
      this.#mixed.add(netns);
      throw error;
    }
  }

  /** Call once per transaction, in order. */
  isOwn(netns: Netns, number: number): boolean {
    const own = this.#own.get(netns);
    if (!own) return false;
    for (const earlier of own) if (earlier < number) own.delete(earlier);
    return own.delete(number);
  }

  /** Returns and clears the namespaces that may have had concurrent external changes. */
  takeMixed(): Netns[] {
    const mixed = [...this.#mixed];
    this.#mixed.clear();
    return mixed;
  }

  forget(netns: Netns): void {
    this.#own.delete(netns);
    this.#mixed.delete(netns);
  }
}
