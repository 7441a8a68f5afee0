import type { ObjectOwner } from '../../../common/api/access/owners.ts';
import { type ObjectTypes, type OwnedKind, ownershipOf } from '../../../manager/index.ts';
import { nonEmptyList, onlyTrue } from './common.ts';

export function ownerToApi<K extends OwnedKind>(kind: K, object: ObjectTypes[K]): ObjectOwner {
  const { stack = '', sharedWith } = ownershipOf(kind, object);
  return {
    Stack: stack,
    ...nonEmptyList('SharedWith', sharedWith),
    ...onlyTrue('Detached', object.owner?.isDetached ?? false),
  };
}
