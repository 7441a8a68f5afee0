import type { OwnerEntry } from '../../common/api/access/owners.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import type { ReadTx } from '../store/types.ts';
import { OWNED_KINDS, ownershipOf } from './owners.ts';
import { nameOf } from './specs/specs.ts';
import { volumeOwnerships } from './volumes/ownership.ts';

/** The owner of every object and volume. */
export function* ownerEntries(tx: ReadTx, onlyUndecided: boolean): Steps<OwnerEntry[]> {
  const entries: OwnerEntry[] = [];
  for (const Kind of OWNED_KINDS) {
    for (const object of [...tx.all(Kind)]) {
      const Undecided = object.owner?.undecided ?? '';
      if (onlyUndecided && !Undecided) continue;
      const { stack: Stack = '', sharedWith: SharedWith } = ownershipOf(Kind, object);
      entries.push({
        Kind,
        Name: nameOf(object.spec),
        Stack,
        SharedWith,
        GrantedTo: [],
        Undecided,
      });
      yield;
    }
  }
  for (const { name, stack = '', sharedWith, grantedTo, undecided = '' } of volumeOwnerships(tx)) {
    yield;
    if (onlyUndecided && !undecided) continue;
    entries.push({
      Kind: 'volume',
      Name: name,
      Stack: stack,
      SharedWith: sharedWith,
      GrantedTo: grantedTo,
      Undecided: undecided,
    });
  }
  return entries;
}
