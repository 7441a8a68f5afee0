import { conflict } from '../../../../common/base/errors.ts';

const EPOCHS_MAX = 10_000;

/** Rejects the requests of a deposed leader. */
export class EpochFence {
  /** The highest epoch of each recent job, oldest first. */
  readonly #epochs = new Map<string, number>();

  check({ epoch, id }: { readonly id: string; readonly epoch: number }, subject: string): void {
    if (!(epoch >= (this.#epochs.get(id) ?? 0)))
      throw conflict(`a newer leader has taken over ${subject}`);
    this.#epochs.set(id, epoch);
    if (this.#epochs.size > EPOCHS_MAX) this.#epochs.delete(this.#epochs.keys().next().value ?? '');
  }
}
