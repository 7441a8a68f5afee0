import type { Copy, Found } from './driver.ts';
import { isCopyOf } from './forks.ts';
import { SLOT_TEMPLATE } from './steps.ts';

/** The data that grew from one first write, wherever its copies are. */
export interface Dataset {
  readonly volume: string;
  readonly origin: string;
  /** Of the log, at the last acknowledged write that the user has not lost. */
  length: number;
  host: string;
  /** It existed before any service asked for its name. Later data may race with a task's placement. */
  isPrepared: boolean;
  isUsedByTask: boolean;
  /** A user has deleted or lost a complete copy. */
  isGivenUp: boolean;
}

/** The datasets that containers have accessed. */
export class Datasets {
  readonly all: Dataset[] = [];
  /** By volume name: the data that its pinned tasks have used. */
  readonly pinned = new Map<string, Dataset>();
  /** The mount sources that a service has asked for. */
  readonly requested = new Set<string>();

  /** Adds a dataset that is new. Undefined for an empty volume. */
  of({ volume, origin, host }: Found): Dataset | undefined {
    if (origin === '') return undefined;
    const known = this.named(volume).find((data) => data.origin === origin);
    if (known) return known;
    const isPrepared = !this.isRequested(volume);
    const flags = { isPrepared, isUsedByTask: false, isGivenUp: false };
    this.all.push({ volume, origin, host, length: 0, ...flags });
    return this.all.at(-1);
  }

  isRequested(volume: string): boolean {
    return this.requested.has(volume.replace(/\d+/, SLOT_TEMPLATE));
  }

  named(volume: string): Dataset[] {
    return this.all.filter((data) => data.volume === volume);
  }

  current(volume: string): Dataset | undefined {
    return this.pinned.get(volume) ?? this.named(volume).at(-1);
  }

  giveUp(data: Dataset): void {
    data.isGivenUp = true;
    if (this.pinned.get(data.volume) === data) this.pinned.delete(data.volume);
  }

  lengths(): Map<Dataset, number> {
    return new Map(this.all.map((data) => [data, data.length]));
  }
}

/** The hosts that have all of the data, in a volume of its name. */
export function hostsOf({ volume, origin, length }: Dataset, copies: readonly Copy[]): string[] {
  return copies
    .filter((copy) => copy.kind === 'volume' && copy.volume === volume)
    .filter((copy) => copy.origin === origin && copy.length >= length)
    .map(({ host }) => host);
}

/** Includes partial copies, kept volumes, standby copies and backups. */
export function copiesOf({ volume, origin }: Dataset, copies: readonly Copy[]): Copy[] {
  return copies.filter((copy) => isCopyOf(copy.volume, volume) && copy.origin === origin);
}

export function longest(copies: readonly Copy[]): number {
  return Math.max(0, ...copies.map(({ length }) => length));
}
