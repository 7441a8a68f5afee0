import type { Descriptor, PullState } from '../store/types.ts';

/** Sums the download progress of an image's layers. */
export class ActivePulls {
  readonly #total: number;
  readonly #notify: (pullState: PullState) => void;
  readonly #current = new Map<string, number>();

  constructor(layers: readonly Descriptor[], notify: (pullState: PullState) => void) {
    this.#total = layers.reduce((sum, { size }) => sum + size, 0);
    this.#notify = notify;
  }

  /** `from` is a swarm node, or undefined for the registry. */
  moved(digest: string, end: number, from: string | undefined): void {
    this.#current.set(digest, end);
    const current = [...this.#current.values()].reduce((sum, one) => sum + one, 0);
    this.#notify({ current, total: this.#total, from });
  }
}
