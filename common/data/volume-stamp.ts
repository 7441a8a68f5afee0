// The rules about stamps that nodes and managers must agree on.
import { createHash } from 'node:crypto';
import {
  type StampChange,
  type StampedVolume,
  VolumeStamp_State as State,
  VolumeStamp,
  type VolumeUser,
} from '../../proto/gen/swarm/volumes.ts';
import { VOLUME_RECORD_LIMITS } from '../limits/volume-records.ts';

export * from './names.ts';

/** The first feature level with stamps. */
export const STAMPS_FEATURE_LEVEL = 3;

type Slot = Pick<VolumeUser, 'service' | 'slot'>;

export function isStale({ state }: VolumeStamp): boolean {
  return state === State.MOVED || state === State.SUPERSEDED;
}

/** Equal but for their users. */
export function isSameVersion(a: VolumeStamp | undefined, b: VolumeStamp | undefined): boolean {
  if (!a || !b) return false;
  return (
    a.id === b.id &&
    a.generation === b.generation &&
    a.state === b.state &&
    a.transfer === b.transfer
  );
}

export function isSameSlot(a: Slot, b: Slot): boolean {
  return a.service === b.service && a.slot === b.slot;
}

/** The same object if nothing changes, so that a restart costs no write. */
export function withUser(stamp: VolumeStamp, user: VolumeUser): VolumeStamp {
  if (stamp.users.some((one) => isSameSlot(one, user) && one.isPinned === user.isPinned))
    return stamp;
  const users = stamp.users.filter((one) => !isSameSlot(one, user));
  if (users.length >= VOLUME_RECORD_LIMITS.users.max) {
    if (!user.isPinned) return stamp;
    const unpinned = users.findIndex(({ isPinned }) => !isPinned);
    users.splice(Math.max(0, unpinned), 1);
  }
  return { ...stamp, users: [...users, user] };
}

/** The same object if the change does not apply, or has been applied. Users are only added. */
export function changedStamp(
  stamp: VolumeStamp,
  { expected, desired }: Pick<StampChange, 'expected' | 'desired'>,
): VolumeStamp {
  if (!desired || !isSameVersion(stamp, expected)) return stamp;
  const { id, generation, state, transfer } = desired;
  const base = isSameVersion(stamp, desired)
    ? stamp
    : {
        ...stamp,
        id,
        generation,
        state,
        transfer,
        ...(stamp.lastWriteMs && { lastWriteMs: undefined }),
      };
  const added = desired.users.filter((user) => !stamp.users.some((one) => isSameSlot(one, user)));
  return added.slice(0, VOLUME_RECORD_LIMITS.users.max - stamp.users.length).reduce(withUser, base);
}

/** Whether a prune must spare the copy, whatever the managers know. */
export function isProtected({ state, users, isRemote }: VolumeStamp): boolean {
  return state === State.ACTIVE ? users.length > 0 && !isRemote : state !== State.MOVED;
}

/** Lets a registration tell whether the store matches a node's disk. Independent of the order. */
export function inventoryDigest(volumes: readonly StampedVolume[]): string {
  let sum = 0n;
  for (const { name, stamp } of volumes) if (stamp) sum ^= hashOf(name, stamp);
  return sum.toString(16);
}

/** Stamps are immutable, and every election asks for all of them again. */
const hashes = new WeakMap<VolumeStamp, { readonly name: string; readonly hash: bigint }>();

function hashOf(name: string, stamp: VolumeStamp): bigint {
  const known = hashes.get(stamp);
  if (known?.name === name) return known.hash;
  const bytes = VolumeStamp.encode(stamp).finish();
  const hash = createHash('sha256').update(`${name}\0`).update(bytes).digest().readBigUInt64BE();
  hashes.set(stamp, { name, hash });
  return hash;
}
