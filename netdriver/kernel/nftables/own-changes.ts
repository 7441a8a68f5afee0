import type { Netns } from '../types.ts';

/**
 * Tells transactions of nftables that this program makes from those of others. The kernel counts the
 * transactions of each namespace, so the number of an own one is known before: it is the next. When
 * another program was faster, nobody can tell whose was whose, and the namespace counts as changed.
 */
export class OwnChanges {
  readonly #generation: (netns: Netns) => number;
  readonly #own = new Map<Netns, Set<number>>();
  readonly #mixed = new Set<Netns>();

  /** `generation` is the number of the last transaction of a namespace. */
  constructor(generation: (netns: Netns) => number) {
    this.#generation = generation;
  }

  /** Runs `change`, which makes one transaction. */
  async make<T>(netns: Netns, change: () => Promise<T>): Promise<T> {
    const number = this.#generation(netns) + 1;
    const own = this.#own.get(netns) ?? new Set();
    this.#own.set(netns, own.add(number));
    try {
      const result = await change();
      if (this.#generation(netns) !== number) this.#mixed.add(netns);
      return result;
    } catch (error) {
      this.#mixed.add(netns);
      throw error;
    }
  }

  /** Asked for each transaction once, in their order. */
  isOwn(netns: Netns, number: number): boolean {
    const own = this.#own.get(netns);
    if (!own) return false;
    for (const earlier of own) if (earlier < number) own.delete(earlier);
    return own.delete(number);
  }

  /** The namespaces where others may have changed something meanwhile, once. */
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
