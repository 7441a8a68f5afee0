import { stackOf } from '../store/index-keys.ts';
import type { ObjectTypes } from '../store/types.ts';

export type OwnedKind = 'service' | 'network' | 'secret' | 'config';

/** The stack that owns an object; undefined for the admins. The label decides until an owner is stored. */
export function owningStack<K extends OwnedKind>(
  kind: K,
  object: ObjectTypes[K],
): string | undefined {
  return (object.owner ? object.owner.stack : stackOf(kind, object)) || undefined;
}
