import type { Dataset, Datasets } from './datasets.ts';
import { type Access, type Copy, type Found, nameOf } from './driver.ts';
import { forkNumber } from './forks.ts';
import type { Fail } from './violation.ts';
import { isPinned } from './workloads.ts';

/** Judges whether a pinned task has opened the right dataset, and follows the forks. */
export class Identity {
  readonly #datasets: Datasets;
  readonly #fail: Fail;
  /** By volume name: the latest fork on any disk, and the latest at the last access of a pinned task. */
  readonly #latestFork = new Map<string, number>();
  readonly #decidedFork = new Map<string, number>();
  /** Forks that recovered managers cannot know of, since they are not waiting for their hosts. */
  readonly #hiddenForks = new Set<number>();

  constructor(datasets: Datasets, fail: Fail) {
    this.#datasets = datasets;
    this.#fail = fail;
  }

  noteFork({ volume, origin }: Found): void {
    this.#latestFork.set(volume, Math.max(forkNumber(origin), this.#latestFork.get(volume) ?? 0));
  }

  hideForks(copies: readonly Copy[]): void {
    for (const { origin } of copies)
      if (forkNumber(origin)) this.#hiddenForks.add(forkNumber(origin));
  }

  /** Until its pinned tasks run again, they may change to any fork of the volume. */
  undecide(volume: string): void {
    this.#decidedFork.delete(volume);
  }

  onAccess(access: Access, data: Dataset | undefined, acknowledged: ReadonlyMap<Dataset, number>) {
    const { by, volume, origin } = access;
    this.noteFork(access);
    const latest = this.#latestFork.get(volume) ?? 0;
    const isOnOldCopy = forkNumber(origin) < latest;
    if (!isPinned(by) || (by.isReplaced && isOnOldCopy)) return;
    if (data && isOnOldCopy && this.#hiddenForks.has(latest)) {
      this.#datasets.pinned.set(volume, data);
      this.#decidedFork.set(volume, forkNumber(origin));
      return;
    }
    this.#followFork(access, data);
    this.#check(access, data, acknowledged);
  }

  /** Pinned tasks may change to a promoted copy, unless they have gone on without it since it exists. */
  #followFork({ volume, origin }: Access, data: Dataset | undefined): void {
    if (data && forkNumber(origin) > (this.#decidedFork.get(volume) ?? 0)) {
      for (const each of this.#datasets.named(volume)) each.isPrepared = false;
      this.#datasets.pinned.set(volume, data);
    }
    this.#decidedFork.set(volume, this.#latestFork.get(volume) ?? 0);
  }

  /** A pinned task gets the data of its predecessors. The first one gets existing data, if there is any. */
  #check(
    { by, host, volume }: Access,
    data: Dataset | undefined,
    acknowledged: ReadonlyMap<Dataset, number>,
  ): void {
    const pinned = this.#datasets.pinned.get(volume);
    const existing = this.#datasets.named(volume).filter((each) => acknowledged.has(each));
    const isEmpty = !data || !existing.includes(data);
    const madeByUser = existing.find(({ isGivenUp, isPrepared }) => isPrepared && !isGivenUp);
    const expected = pinned ?? (isEmpty ? madeByUser : undefined);
    if (expected && expected !== data && (data || acknowledged.has(expected))) {
      const found = `${isEmpty ? 'an empty volume' : 'other data in'} ${host}/${volume}`;
      this.#fail('lost write', `${nameOf(by)} finds ${found}; its data is on ${expected.host}`);
    }
    if (data) this.#datasets.pinned.set(volume, data);
  }
}
