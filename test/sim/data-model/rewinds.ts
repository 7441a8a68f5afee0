import { copiesOf, type Dataset, type Datasets, hostsOf, longest } from './datasets.ts';
import type { Access, Copy } from './driver.ts';
import { contains } from './forks.ts';
import type { Operation } from './steps.ts';
import { isPinned } from './workloads.ts';

/** Decides which writes a container must still find after a host has booted from an earlier image. */
export class Rewinds {
  readonly #datasets: Datasets;
  /** The hosts whose image is older than the last recovery of the managers. */
  readonly #beforeRecovery = new Set<string>();
  readonly #imaged = new Set<string>();
  /** The rewound homes that lack writes of a standby copy or a backup. */
  readonly #behind = new Map<Dataset, { readonly host: string; isForgotten: boolean }>();
  /** The names that any rewound host has had, before or after. */
  readonly volumes = new Set<string>();

  constructor(datasets: Datasets) {
    this.#datasets = datasets;
  }

  onRequest(operation: Operation): void {
    if (operation.kind === 'image') {
      this.#imaged.add(operation.host);
      this.#beforeRecovery.delete(operation.host);
    }
    if (operation.kind !== 'recover') return;
    for (const host of this.#imaged) this.#beforeRecovery.add(host);
    for (const home of this.#behind.values()) home.isForgotten = true;
  }

  onRewound(host: string, before: readonly Copy[], after: readonly Copy[]): void {
    const isHere = (copy: Copy) => copy.kind === 'volume' && copy.host === host;
    for (const { volume } of [...before, ...after].filter(isHere)) this.volumes.add(volume);
    for (const data of this.#datasets.all) {
      const [had, has] = [copiesOf(data, before), copiesOf(data, after)];
      // A kept copy matters only if no other host has the volume itself.
      const hasOtherHome = hostsOf(data, after).some((other) => other !== host);
      const hadAll = had
        .filter(({ volume }) => volume === data.volume || !hasOtherHome)
        .some((copy) => isHere(copy) && copy.length >= data.length);
      const image = has.find((copy) => isHere(copy) && copy.volume === data.volume);
      // An image brings back data that a user has deleted since.
      const isRevived = image && data.isGivenUp && hostsOf(data, after).length === 0;
      if (!hadAll && !isRevived && !this.#behind.has(data)) {
        if (longest(has) < data.length) data.isGivenUp = true;
        continue;
      }
      const ahead = has.filter(
        (copy) => copy.kind !== 'volume' && !(image && contains(image, copy)),
      );
      if (ahead.length > 0 && this.#datasets.pinned.get(data.volume) === data) {
        data.length = longest(ahead);
        data.isGivenUp = true;
        this.#behind.set(data, { host, isForgotten: this.#beforeRecovery.has(host) });
      } else {
        data.length = image?.length ?? 0;
        if (!image) this.#datasets.giveUp(data);
      }
    }
  }

  /** Whether the access is to a home that is behind, and nothing could have kept the container off it. */
  excuses({ by }: Access, data: Dataset): boolean {
    const home = this.#behind.get(data);
    return home !== undefined && (home.isForgotten || !isPinned(by));
  }

  /** Recovered managers may know nothing of the data that the volume's home had before its rewind. */
  isForgotten(volume: string): boolean {
    const pinned = this.#datasets.pinned.get(volume);
    return pinned !== undefined && this.#behind.get(pinned)?.isForgotten === true;
  }

  isBehind(data: Dataset): boolean {
    return this.#behind.has(data);
  }

  /** The home is the volume's data from now on. */
  accept(data: Dataset, length: number): void {
    this.#behind.delete(data);
    data.length = length;
  }
}
