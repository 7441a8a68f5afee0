// The names under which bind sources and anonymous volumes are recorded.
import { createHash } from 'node:crypto';
import { posix } from 'node:path';

interface Slot {
  readonly service: string;
  readonly slot: number;
}

/** Image volumes at these paths are not kept. */
export const SCRATCH_PATH = /^\/(tmp$|var\/tmp$|(var\/)?run(\/|$))/;
const VOLATILE_PATH = /^\/(dev|proc|sys|run(?!\/media\/)|var\/run)(\/|$)|\.sock$/;
const TARGET_SHOWN = 40;

/** Bind sources share the namespace of volume names, which cannot contain a slash. */
export function isBindName(name: string): boolean {
  return name.startsWith('/');
}

/** The name of a bind source's record. Undefined for a path that never holds data. */
export function bindName(source: string): string | undefined {
  const path = cleanPath(source);
  return isBindName(path) && !VOLATILE_PATH.test(path) ? path : undefined;
}

export function cleanPath(path: string): string {
  return posix.normalize(path).replace(/(.)\/$/, '$1');
}

export function isSlotVolumeName(name: string): boolean {
  return !isBindName(name) && /\.\d+-[a-zA-Z0-9-]*-[0-9a-f]{8}$/.test(name);
}

/** The volume in which a stack keeps an anonymous or image volume of one slot. */
export function slotVolumeName({ service, slot }: Slot, target: string): string {
  const path = cleanPath(target);
  const hash = createHash('sha256').update(path).digest('hex').slice(0, 8);
  const shown = path.replace(/[^a-zA-Z0-9]+/g, '-').slice(0, TARGET_SHOWN);
  return `${service}.${slot}${shown}-${hash}`;
}
