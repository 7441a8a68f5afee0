// Keeps the access records of volumes in step with the services that mount them.

import { isDeepStrictEqual } from 'node:util';
import type { Caller } from '../../../../common/api/access/roles.ts';
import { conflict } from '../../../../common/base/errors.ts';
import { belongsTo, includesStack, shareRemedy } from '../../../../common/data/volume-origin.ts';
import { STAMPS_FEATURE_LEVEL } from '../../../../common/data/volume-stamp.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { VOLUME_RECORD_LIMITS as LIMITS } from '../../../../common/limits/volume-records.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { type StackMount, VolumeAccess } from '../../../../proto/gen/swarm/volume_access.ts';
import { supportsLevel } from '../../../model/nodes/cluster-level.ts';
import { owningStack } from '../../../model/owners.ts';
import {
  accessOf,
  declaredOrigin,
  declaringStack,
  grantsFor,
  indexMounts,
  isGrant,
  isGranted,
  originsOf,
  putAccess,
  type StoredMount,
  sharedWith,
  stackMount,
  templatesOver,
} from '../../../model/volumes/access.ts';
import { type NamedMount, namedMounts } from '../../../model/volumes/named-mounts.ts';
import type { ReadTx, WriteTx } from '../../../store/types.ts';

export interface MountWrite {
  readonly stored: Service | undefined;
  readonly service: Service;
  /** Undefined for an admin. */
  readonly caller: Caller | undefined;
  /** A stack deploy vouches for all mounts of the spec, any other write only for those that it adds. */
  readonly isDeploy: boolean;
}

/** Call it before the service is stored, whose mounts would otherwise pass for an earlier release's. */
export function recordMounts(tx: WriteTx, { stored, service, caller, isDeploy }: MountWrite): void {
  const before = namedMounts(stored?.spec);
  const mounts = isDeploy ? namedMounts(service.spec) : without(namedMounts(service.spec), before);
  if (mounts.length === 0 || !supportsLevel(tx, STAMPS_FEATURE_LEVEL)) return;
  const stack = owningStack('service', service) ?? '';
  const index = indexMounts(tx);
  const changed = new Map<string, VolumeAccess>();
  for (const { key, mount } of mounts) {
    const use = { stack, mount };
    const access =
      changed.get(key) ??
      accessOf(tx, key, index) ??
      VolumeAccess.fromPartial({ id: key, stack: declaringStack(key, use) });
    if (!caller && !before.some((one) => one.key === key)) refuseTakenVolume(tx, access, use);
    const next = { ...withDeclaration(access, use), mounts: withMount(access, use, caller) };
    if (!isDeepStrictEqual(next, tx.get('volumeAccess', key))) changed.set(key, next);
  }
  // A transaction has a limited size. The keeper records the rest, but only as grants.
  if (caller?.Stacks) checkLimit(LIMITS.addedMounts, 'Mounts', changed.size);
  for (const access of [...changed.values()].slice(0, LIMITS.addedMounts.max))
    putAccess(tx, access);
}

/** After an admin has updated or removed `old`: its stack loses the grants that it no longer uses. */
export function revokeGrants(tx: WriteTx, old: Service): void {
  const stack = owningStack('service', old);
  const dropped = without(namedMounts(old.spec), namedMounts(tx.get('service', old.id)?.spec));
  const index = indexMounts(tx);
  for (const { key } of dropped.slice(0, LIMITS.addedMounts.max)) {
    const access = tx.get('volumeAccess', key);
    const others = access?.mounts.filter((one) => !isGrant(one) || one.stack !== stack) ?? [];
    if (!access || others.length === access.mounts.length) continue;
    const used = (index.get(key) ?? []).filter(
      (use) => use.stack === stack && isGranted(access, use),
    );
    putAccess(tx, { ...access, mounts: [...others, ...grantsFor(used)] });
  }
}

function without(mounts: readonly NamedMount[], others: readonly NamedMount[]): NamedMount[] {
  // Clients differ in the empty fields that they send back.
  const identity = ({ key, mount }: NamedMount) =>
    JSON.stringify([key, stackMount({ stack: '', mount }), declaredOrigin(mount)]);
  const known = new Set(others.map(identity));
  return mounts.filter((mount) => !known.has(identity(mount)));
}

function withDeclaration(access: VolumeAccess, { mount }: StoredMount): VolumeAccess {
  const declared = declaredOrigin(mount);
  return {
    ...access,
    sharedWith: sharedWith(access, [declared]),
    hasOptions: access.hasOptions || declared.hasOptions,
  };
}

function withMount(
  access: VolumeAccess,
  use: StoredMount,
  caller: Caller | undefined,
): readonly StackMount[] {
  const { mounts } = access;
  if (!use.stack || isGranted(access, use)) return mounts;
  const confined = mounts.findIndex((one) => one.stack === use.stack && !isGrant(one));
  if (caller?.Stacks) {
    // The caller's other stacks count only as far as one of them owns the volume now.
    const stacks = caller.Stacks.filter((one) => one !== use.stack && one === access.stack);
    const entry = stackMount(use, [use.stack, ...stacks]);
    return confined < 0 ? [...mounts, entry] : mounts.with(confined, entry);
  }
  // An operator's rollback vouches for nothing.
  if (caller?.Role === 'operator') return mounts;
  const grants = [...mounts.filter(isGrant), stackMount(use)].slice(-LIMITS.grants.max);
  return [...mounts.filter((one) => !isGrant(one)), ...grants];
}

/** A deployer of stack `a` can take `a_b_data` before stack `a_b` exists, which must not then write to it. */
function refuseTakenVolume(tx: ReadTx, access: VolumeAccess, use: StoredMount): void {
  const { id, stack: owner } = access;
  const { stack } = use;
  if (!id.startsWith(`${stack}_`) || !stack.startsWith(`${owner}_`) || isGranted(access, use))
    return;
  const isTaken = [access, ...templatesOver(tx, id)].some(({ mounts }) =>
    mounts.some((one) => one.stack === owner && !isGrant(one)),
  );
  if (!isTaken || includesStack(sharedWith(access, originsOf(tx, id)), stack)) return;
  throw conflict(
    `volume ${id} ${belongsTo(owner)}: ${shareRemedy(id, stack)}`,
    'To keep the data of the two stacks apart, give this volume another name.',
  );
}
