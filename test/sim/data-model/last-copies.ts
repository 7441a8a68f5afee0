import { type Access, type Copy, describeCopy } from './driver.ts';
import { Emptyings } from './emptyings.ts';
import { contains } from './forks.ts';
import { isOfStack, type Operation } from './steps.ts';
import type { Fail } from './violation.ts';
import { groupOf } from './workloads.ts';

/**
 * Judges `last copy`: a write that is in any volume, standby copy or backup stays in one, unless a user named it.
 * Also judges `kept copy`: a kept volume goes by itself only if another has the same files.
 */
export class LastCopies {
  readonly #fail: Fail;
  readonly #emptyings = new Emptyings();
  /** Each matches the copies that a request named. Nodes may delete them much later. */
  readonly #named: ((copy: Copy) => boolean)[] = [];
  #seen: readonly Copy[] = [];
  /** The accesses since the last look at the disks. */
  #recent: Access[] = [];

  constructor(fail: Fail) {
    this.#fail = fail;
  }

  onAccess(access: Access): void {
    this.#emptyings.onAccess(access);
    this.#recent.push(access);
  }

  /** A mishap destroys the copies that `isHit` matches. The others are still judged. */
  onMishap(isHit: (copy: Copy) => boolean): void {
    this.#seen = this.#seen.filter((copy) => !isHit(copy));
  }

  onEmptied(home: Copy): void {
    this.#emptyings.add(home);
    this.onMishap((copy) => isSamePlace(copy, home));
  }

  onAccepted(operation: Operation, before: readonly Copy[]): void {
    const volumes = before.filter(({ kind }) => kind === 'volume');
    switch (operation.kind) {
      case 'remove-volume': {
        const { host, volume } = operation;
        const removed = volumes.filter((copy) => copy.host === host && copy.volume === volume);
        // Its standby copy, and the copies that its moves left behind, are given up with it.
        this.#name(removed, (copy) => copy.kind !== 'backup' && copy.volume === volume);
        return;
      }
      case 'prune':
        // Kept volumes are judged here, the others by `deleted`.
        this.onMishap(
          ({ kind, host, volume }) =>
            kind === 'volume' && host === operation.host && !volume.includes('.replaced-'),
        );
        return;
      case 'no-standby': {
        const group = groupOf(operation.volume);
        const members = before.filter(({ volume }) => group.includes(volume));
        this.#name(members, ({ kind }) => kind === 'standby');
        return;
      }
      case 'down': {
        // Tasks write until the command has stopped them, also to a volume that was empty before it.
        const origins = [...before, ...this.#recent]
          .filter(({ volume }) => isOfStack(volume))
          .map((one) => one.origin);
        this.#named.push(({ kind, origin }) => kind !== 'backup' && origins.includes(origin));
      }
    }
  }

  /** Their writes are given up in stale copies too, but not in backups or standby copies. */
  onConfirmed(confirmed: readonly Copy[]): void {
    const isMeant = (copy: Copy) =>
      confirmed.some((one) => (isKept(copy) ? isDuplicate(one, copy) : contains(one, copy)));
    this.#named.push((copy) => copy.kind === 'volume' && isMeant(copy));
  }

  check(copies: readonly Copy[], passedMs: number): void {
    this.#emptyings.onDisks(copies, passedMs);
    for (const old of this.#seen) {
      if (old.length === 0 || copies.some((copy) => contains(copy, old))) continue;
      if (this.#named.some((matches) => matches(old))) continue;
      if (this.#emptyings.excuses(old, copies)) continue;
      this.#fail(
        'last copy',
        `${describeCopy(old)} is gone, and no copy has its ${old.length} writes`,
      );
    }
    this.#checkKept(copies.filter(isKept));
    this.#seen = copies;
    this.#recent = [];
  }

  #checkKept(kept: readonly Copy[]): void {
    for (const old of this.#seen.filter(isKept)) {
      if (
        kept.some((copy) => isDuplicate(copy, old)) ||
        this.#named.some((matches) => matches(old))
      )
        continue;
      this.#fail(
        'kept copy',
        `${describeCopy(old)} is gone, and no kept copy has the same ${old.length} writes`,
      );
    }
  }

  #name(wholes: readonly Copy[], matches: (copy: Copy) => boolean): void {
    const isPart = (copy: Copy) =>
      wholes.some((whole) => whole.origin === copy.origin && contains(whole, copy));
    this.#named.push((copy) => matches(copy) && isPart(copy));
  }
}

export function isKept({ kind, volume }: Copy): boolean {
  return kind === 'volume' && volume.includes('.replaced-');
}

function isDuplicate(a: Copy, b: Copy): boolean {
  return a.origin === b.origin && a.length === b.length && contains(a, b);
}

function isSamePlace(a: Copy, b: Copy): boolean {
  return a.kind === b.kind && a.host === b.host && a.volume === b.volume;
}
