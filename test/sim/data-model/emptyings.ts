import type { Access, Copy } from './driver.ts';
import { contains, isCopyOf, rootOf } from './forks.ts';

/** A task that starts sooner after an emptying may have passed its node's check before it. */
const START_MS = 1_000;

interface Emptying {
  /** The home, just before. */
  readonly full: Copy;
  /** The size of its last snapshot; 0 without one. */
  lastSnapshot: number;
  /** The size of the first snapshot of what the home got afterwards. */
  nextSnapshot: number | undefined;
  wasFoundEmpty: boolean;
  ageMs: number;
}

/** What a cluster can know of emptied homes. Sizes are log lengths: each entry is a file of 4,096 bytes. */
export class Emptyings {
  readonly #all: Emptying[] = [];
  /** Every standby copy and backup so far, by volume and last write. */
  readonly #snapshots = new Map<string, Copy>();
  /** The places of the snapshots without files at the last look, which no write tells apart. */
  #blanks: readonly string[] = [];
  readonly #accessors = new Set<string>();

  add(full: Copy): void {
    const own = [...this.#snapshots.values()].filter((copy) => isPartOf(copy, full));
    const lastSnapshot = Math.max(0, ...own.map(({ length }) => length));
    this.#all.push({ full, lastSnapshot, nextSnapshot: undefined, wasFoundEmpty: false, ageMs: 0 });
  }

  onAccess({ by, host, volume, length, isWrite }: Access): void {
    const isStart = !this.#accessors.has(`${by.id} ${volume}`);
    this.#accessors.add(`${by.id} ${volume}`);
    if (!isStart || by.service === '' || length > Number(isWrite)) return;
    for (const each of this.#all) {
      if (each.full.host === host && each.full.volume === volume && each.ageMs >= START_MS)
        each.wasFoundEmpty = true;
    }
  }

  onDisks(copies: readonly Copy[], passedMs: number): void {
    for (const each of this.#all) each.ageMs += passedMs;
    const snapshots = copies.filter(({ kind }) => kind !== 'volume');
    const blanks = snapshots.filter(({ length }) => length === 0).map(placeOf);
    const count = (places: readonly string[], copy: Copy) =>
      places.filter((place) => place === placeOf(copy)).length;
    for (const copy of snapshots) {
      const key = `${copy.volume} ${copy.log.at(-1)}`;
      const isNew =
        copy.length > 0
          ? !this.#snapshots.has(key)
          : count(blanks, copy) > count(this.#blanks, copy);
      if (!isNew) continue;
      if (copy.length > 0) this.#snapshots.set(key, copy);
      for (const each of this.#all.filter(({ full }) => full.volume === copy.volume)) {
        if (isPartOf(copy, each.full)) each.lastSnapshot = Math.max(each.lastSnapshot, copy.length);
        else each.nextSnapshot ??= copy.length;
      }
    }
    this.#blanks = blanks;
  }

  /** Whether a cluster may have destroyed `lost`, the last copy of what an emptied home had. */
  excuses(lost: Copy, copies: readonly Copy[]): boolean {
    const emptyings = this.#all.filter(({ full }) => isCopyOf(lost.volume, full.volume));
    const own = emptyings.filter(({ full }) => contains(full, lost));
    if (own.some(isUnnoticed)) return true;
    // A volume has one kept copy at most, however often it is emptied.
    const isKept = ({ full }: Emptying) =>
      rootOf(full.origin) !== rootOf(lost.origin) && copies.some((copy) => isPartOf(copy, full));
    return own.length > 0 && emptyings.some(isKept);
  }
}

function placeOf({ host, volume }: Copy): string {
  return `${host}/${volume}`;
}

function isPartOf(copy: Copy, full: Copy): boolean {
  return copy.length > 0 && isCopyOf(copy.volume, full.volume) && contains(full, copy);
}

function isUnnoticed({ lastSnapshot, nextSnapshot, wasFoundEmpty }: Emptying): boolean {
  if (lastSnapshot === 0) return true;
  if (wasFoundEmpty) return false;
  return nextSnapshot !== undefined && 2 * nextSnapshot >= lastSnapshot;
}
