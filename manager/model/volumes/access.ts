// The access record of a volume: the stored one, or the one that its copies and mounts imply.
import { append } from '../../../common/base/group-by.ts';
import { originFrom } from '../../../common/data/volume-origin.ts';
import { STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import type { Mount } from '../../../proto/gen/swarm/specs.ts';
import { type StackMount, VolumeAccess } from '../../../proto/gen/swarm/volume_access.ts';
import { VolumeOrigin } from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { raiseRequiredLevel } from '../nodes/cluster-level.ts';
import { owningStack } from '../owners.ts';
import { isTemplate, mayOverlap, namedMounts } from './named-mounts.ts';

/** A mount in a stored service. The stack is empty for a service of the admins. */
export interface StoredMount {
  readonly stack: string;
  readonly mount: Mount;
}

export type MountIndex = Pick<ReadonlyMap<string, readonly StoredMount[]>, 'get' | 'keys'>;

export const NO_ORIGIN = VolumeOrigin.fromPartial({});

/** By key. Its first use visits every service, so callers with many keys share one. */
export function indexMounts(tx: ReadTx): MountIndex {
  let index: MountIndex | undefined;
  const built = () => {
    index ??= buildIndex(tx);
    return index;
  };
  return { get: (key) => built().get(key), keys: () => built().keys() };
}

function buildIndex(tx: ReadTx): MountIndex {
  const index = new Map<string, StoredMount[]>();
  for (const service of tx.all('service')) {
    for (const { key, mount } of namedMounts(service.spec)) {
      append(index, key, { stack: owningStack('service', service) ?? '', mount });
    }
  }
  return index;
}

/** Undefined for a name that is free. */
export function accessOf(tx: ReadTx, key: string, index?: MountIndex): VolumeAccess | undefined {
  const stored = tx.get('volumeAccess', key);
  if (stored) return stored;
  const mounts = (index ?? indexMounts(tx)).get(key);
  return mounts ? fromMounts(tx, key, mounts) : fromCopies(tx, key);
}

/** One for each reported copy. */
export function originsOf(tx: ReadTx, volume: string): VolumeOrigin[] {
  return tx
    .find('claim', { volume })
    .flatMap(({ stamp }) => (stamp ? [stamp.origin ?? NO_ORIGIN] : []));
}

export function sharedWith(access: VolumeAccess, origins: readonly VolumeOrigin[]): string[] {
  const sources = access.overridesLabels ? [access] : [access, ...origins];
  return [...new Set(sources.flatMap((source) => source.sharedWith))];
}

/** A stack that has only reserved the name does not own the copies created for another owner. */
export function ownerOfData(
  { stack, coversAllCopies }: VolumeAccess,
  origins: readonly VolumeOrigin[],
): string {
  if (!stack || coversAllCopies || origins.some((origin) => origin.stack === stack)) return stack;
  return origins[0]?.stack ?? stack;
}

/** The records of the templates that may name the same volume as `key`. */
export function templatesOver(tx: ReadTx, key: string): VolumeAccess[] {
  return tx.find('volumeAccess', { isTemplate: true }).filter(({ id }) => mayOverlap(id, key));
}

/** The mounts that may name the volume, and why it is not for `stack` alone. */
export function usageOf(
  tx: ReadTx,
  access: VolumeAccess,
  stack: string,
  index: MountIndex,
): { readonly uses: readonly StoredMount[]; readonly otherUse: string | undefined } {
  // A template such as `{{.Node.Hostname}}` may name any volume, so it says nothing about this one.
  const records = [
    access,
    ...templatesOver(tx, access.id).filter(({ id }) => !id.startsWith('{{')),
  ];
  const uses = records.flatMap(({ id }) => index.get(id) ?? []);
  const origins = originsOf(tx, access.id);
  const shared = records.flatMap((one) => sharedWith(one, origins)).filter((one) => one !== stack);
  if (shared.length > 0) return { uses, otherUse: `it is shared with ${shared.join(', ')}` };
  const other = uses.find((use) => use.stack !== stack);
  const user = other?.stack ? `stack ${other.stack}` : 'a service outside the stack';
  return { uses, otherUse: other && `${user} mounts it` };
}

export function stackMount(
  { stack, mount }: StoredMount,
  confinedTo: readonly string[] = [],
): StackMount {
  const subpath = mount.volumeOptions?.subpath ?? '';
  return { stack, isReadOnly: mount.readonly, subpath, confinedTo: [...confinedTo] };
}

export function isGrant({ confinedTo }: StackMount): boolean {
  return confinedTo.length === 0;
}

/** Whether an admin has given the stack this mount, or a wider one. */
export function isGranted(
  access: Pick<VolumeAccess, 'mounts'> | undefined,
  use: StoredMount,
): boolean {
  const { stack, isReadOnly, subpath } = stackMount(use);
  return (access?.mounts ?? []).some(
    (one) =>
      isGrant(one) &&
      one.stack === stack &&
      (isReadOnly || !one.isReadOnly) &&
      (one.subpath === '' || one.subpath === subpath),
  );
}

/** The grants that cover `uses`. */
export function grantsFor(uses: readonly StoredMount[]): StackMount[] {
  const mounts: StackMount[] = [];
  for (const use of uses)
    if (use.stack && !isGranted({ mounts }, use)) mounts.push(stackMount(use));
  return mounts;
}

export function declaredOrigin({ volumeOptions }: Mount): VolumeOrigin {
  return originFrom(volumeOptions?.labels, volumeOptions?.driverConfig?.options);
}

/** The owner of a volume that this mount creates. An external volume with another name is the admins'. */
export function declaringStack(key: string, { stack, mount }: StoredMount): string {
  return declaredOrigin(mount).stack || (key.startsWith(`${stack}_`) ? stack : '');
}

export function putAccess(tx: WriteTx, access: VolumeAccess): void {
  raiseRequiredLevel(tx, STAMPS_FEATURE_LEVEL);
  tx[tx.get('volumeAccess', access.id) ? 'update' : 'create']('volumeAccess', access);
}

export function coverAllCopies(tx: WriteTx, key: string): void {
  const access = tx.get('volumeAccess', key);
  if (access?.stack && !access.coversAllCopies) putAccess(tx, { ...access, coversAllCopies: true });
}

/** Only an earlier release leaves mounts without a record. Each stack keeps its own as grants. */
function fromMounts(tx: ReadTx, id: string, uses: readonly StoredMount[]): VolumeAccess {
  const declared = uses.map(({ mount }) => declaredOrigin(mount));
  const origins = originsOf(tx, id);
  const labelled = distinct([...origins, ...declared].map(({ stack }) => stack));
  const stacks =
    labelled.length > 0 ? labelled : distinct(uses.map((use) => declaringStack(id, use)));
  const users = distinct(uses.map(({ stack }) => stack));
  const shared = distinct(declared.flatMap((origin) => origin.sharedWith));
  const isShared = [...origins, ...declared].some((origin) => origin.sharedWith.length > 0);
  const isGuess = labelled.length === 0 && users.length > 0 && !isShared;
  return VolumeAccess.fromPartial({
    id,
    ...ownerAmong(stacks),
    ...(isGuess && { undecided: `it has no stack label, and is mounted by ${users.join(', ')}` }),
    sharedWith: shared,
    coversAllCopies: labelled.length === 0 && stacks.length === 1,
    hasOptions: declared.some(({ hasOptions }) => hasOptions),
    mounts: grantsFor(uses),
  });
}

function fromCopies(tx: ReadTx, id: string): VolumeAccess | undefined {
  const claims = isTemplate(id) ? [] : tx.find('claim', { volume: id });
  if (claims.length === 0) return undefined;
  const stacks = distinct(originsOf(tx, id).map(({ stack }) => stack));
  // A kept copy has the origin of its volume, whose former owner must not get the new owner's data.
  const original = tx.get('volumeAccess', claims[0]?.stamp?.kept?.volume ?? '');
  if (original?.isHandedOver && stacks.some((stack) => stack !== original.stack))
    return VolumeAccess.fromPartial({ id, coversAllCopies: true });
  if (stacks.length > 0) return VolumeAccess.fromPartial({ id, ...ownerAmong(stacks) });
  // Tasks created these copies without an origin, or have yet to create them.
  const older = claims.filter(({ stamp }) => !stamp?.origin);
  const users = distinct(
    older
      .flatMap(({ owners, stamp }) => [...owners, ...(stamp?.users ?? [])])
      .map(({ service }) => service),
  );
  const services = users.flatMap((name) => tx.find('service', { name }));
  // Only an older node knows the labels of this volume, and the API asks it.
  if (services.length === 0 && !claims.some(({ stamp }) => stamp)) return undefined;
  const owners = distinct(services.map((service) => owningStack('service', service) ?? ''));
  const [stack = ''] = owners;
  const coversAllCopies = older.some(({ stamp }) => stamp);
  if (owners.length === 1 && id.startsWith(`${stack}_`))
    return VolumeAccess.fromPartial({ id, stack, coversAllCopies });
  const template =
    older.length > 0 &&
    templatesOver(tx, id).find(
      (one) => one.coversAllCopies && users.some((user) => user.startsWith(`${one.stack}_`)),
    );
  if (template) return VolumeAccess.fromPartial({ id, stack: template.stack, coversAllCopies });
  const undecided =
    users.length > services.length
      ? `it has no stack label, and was mounted by ${users.join(', ')}`
      : '';
  return VolumeAccess.fromPartial({ id, undecided });
}

function ownerAmong(stacks: readonly string[]): Partial<VolumeAccess> {
  if (stacks.length <= 1) return { stack: stacks[0] ?? '' };
  return { undecided: `several stacks declare it: ${stacks.join(', ')}` };
}

function distinct(names: readonly string[]): string[] {
  return [...new Set(names)].filter(Boolean).sort();
}
