// Ownership says who may change and use an object. Membership (`stackOf`) says which stack lists it.

import { SHARED_LABEL } from '../../common/api/access/roles.ts';
import type { Config, Task } from '../../proto/gen/swarm/objects.ts';
import { Owner } from '../../proto/gen/swarm/owners.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ObjectTypes, ReadTx, Selector } from '../store/types.ts';
import { nameOf } from './specs/specs.ts';

export const OWNERS_FEATURE_LEVEL = 3;
export const OWNED_KINDS = ['service', 'network', 'secret', 'config'] as const;
export type OwnedKind = (typeof OWNED_KINDS)[number];
export type SharedKind = Exclude<OwnedKind, 'service'>;
export type OwnedObject = ObjectTypes[OwnedKind];

export interface Ownership {
  /** Undefined for the admins. */
  readonly stack: string | undefined;
  /** Stacks, or `*`. */
  readonly sharedWith: readonly string[];
}

/** The stack that owns an object; undefined for the admins. The label decides until an owner is stored. */
export function owningStack<K extends OwnedKind>(
  kind: K,
  object: ObjectTypes[K],
): string | undefined {
  return (object.owner ? object.owner.stack : stackOf(kind, object)) || undefined;
}

/** The stored owner, or the one that the label implies. */
export function ownerRecordOf<K extends OwnedKind>(kind: K, object: ObjectTypes[K]): Owner {
  return object.owner ?? Owner.fromPartial({ stack: stackOf(kind, object) });
}

/** The owner of a task's service. The tasks of a removed service are the admins'. */
export function owningStackOfTask(tx: ReadTx, { serviceId }: Task): string | undefined {
  const service = tx.get('service', serviceId);
  return service && owningStack('service', service);
}

export function ownershipOf<K extends OwnedKind>(kind: K, object: ObjectTypes[K]): Ownership {
  return {
    stack: owningStack(kind, object),
    sharedWith: sharesOf(object.owner, object.spec?.annotations?.labels),
  };
}

/** The stacks that an admin has named, in the label or with `owner share`. */
export function sharesOf(
  owner: Owner | undefined,
  labels: Readonly<Record<string, string>> = {},
): string[] {
  const labelled = (labels[SHARED_LABEL] ?? '')
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '' && !owner?.unsharedWith.includes(name));
  return [...new Set([...labelled, ...(owner?.sharedWith ?? [])])].sort();
}

export function isSharedWith({ sharedWith }: Ownership, stack: string | undefined): boolean {
  return sharedWith.includes('*') || (stack !== undefined && sharedWith.includes(stack));
}

export function isUsableBy(ownership: Ownership, stack: string | undefined): boolean {
  return ownership.stack === stack || isSharedWith(ownership, stack);
}

export function describeOwner(stack: string | undefined): string {
  return stack ? `stack ${stack}` : 'the admins';
}

/** Selects the services or tasks that use an object. */
export function usersOf(kind: SharedKind, id: string): Selector {
  if (kind === 'network') return { networkId: id };
  return kind === 'secret' ? { secretId: id } : { configId: id };
}

/** The owners of the services that use an object. */
export function stacksUsing(tx: ReadTx, kind: SharedKind, id: string): Set<string | undefined> {
  return new Set(tx.find('service', usersOf(kind, id)).map((one) => owningStack('service', one)));
}

/** With unmanaged stacks, which only their services and networks show. */
export function existingStacks(tx: ReadTx): Set<string> {
  const names = new Set(Array.from(tx.all('stack'), ({ spec }) => nameOf(spec)));
  for (const kind of ['service', 'network'] as const)
    for (const object of tx.all(kind)) names.add(owningStack(kind, object) ?? '');
  names.delete('');
  return names;
}

/** The stack whose deploys make the versions of a secret or config, so that it cannot be rotated. */
export function deployingStack(file: Config): string | undefined {
  const stack = stackOf('config', file);
  return stack === owningStack('config', file) ? stack : undefined;
}
