import type { ObjectTypes, ReadTx } from '../store/types.ts';
import { referencedVersion } from './file-versions.ts';
import { findNetwork } from './networks/networks.ts';
import { isUsableBy, type OwnedKind, type Ownership, ownershipOf } from './owners.ts';

export interface Resolved<K extends OwnedKind> extends Ownership {
  readonly object: ObjectTypes[K];
  /** The asking stack owns it, or an admin has shared it with that stack. */
  readonly isUsable: boolean;
}

/**
 * The object that `name` means to `stack`, and its owner. The policy and the planner both use this, so
 * the object that is judged is the one that is deployed. A series' name means its latest version.
 */
export function resolveOwned<K extends OwnedKind>(
  tx: ReadTx,
  stack: string | undefined,
  kind: K,
  name: string,
): Resolved<K> | undefined {
  const object = find(tx, stack, kind, name) as ObjectTypes[K] | undefined;
  if (!object) return undefined;
  const ownership = ownershipOf(kind, object);
  return { ...ownership, object, isUsable: isUsableBy(ownership, stack) };
}

function find(
  tx: ReadTx,
  stack: string | undefined,
  kind: OwnedKind,
  name: string,
): ObjectTypes[OwnedKind] | undefined {
  if (kind === 'network') return findNetwork(tx, name);
  if (kind === 'service') return tx.find(kind, { name })[0];
  return (
    referencedVersion(tx, stack, kind, name) ?? tx.find(kind, { name })[0] ?? tx.get(kind, name)
  );
}
