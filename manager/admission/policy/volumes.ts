// Which volumes a workload may mount. See docs/internals/volumes.md#ownership.

import {
  belongsTo,
  includesStack,
  originFrom,
  shareRemedy,
} from '../../../common/data/volume-origin.ts';
import { isSlotVolumeName } from '../../../common/data/volume-stamp.ts';
import { Mount } from '../../../proto/gen/swarm/specs.ts';
import { VolumeAccess } from '../../../proto/gen/swarm/volume_access.ts';
import {
  accessOf,
  declaredOrigin,
  indexMounts,
  isGranted,
  type MountIndex,
  originsOf,
  ownerOfData,
  sharedWith,
  templatesOver,
} from '../../model/volumes/access.ts';
import { isTemplate, mayOverlap, prefixOf, volumeKey } from '../../model/volumes/named-mounts.ts';
import { knownVolumes } from '../../model/volumes/ownership.ts';
import { type Context, nameViolations, owns } from './scope.ts';

/** What all mounts of one spec share. */
interface Inventory {
  readonly index: MountIndex;
  keys?: readonly string[];
}

const inventories = new WeakMap<Context, Inventory>();

export function* volumeViolations(mount: Mount, context: Context): Iterable<string> {
  if (mount.source === '') return;
  const { name, labels = {}, stack = '' } = context;
  const key = volumeKey(mount.source, { name, labels });
  const access = findAccess(context, key);
  if (access) yield* accessViolations(context, access, mount);
  else yield* newNameViolations(context, key, mount);
  if (access && (!isTemplate(key) || includesStack(access.sharedWith, stack))) return;
  for (const other of overlapping(context, key)) {
    // A grant of a template extends to its volumes, except those that an admin has reassigned.
    const isAssigned =
      other.meta && (other.overridesLabels || (other.coversAllCopies && !other.undecided));
    const inherits = access && !isAssigned;
    yield* accessViolations(context, inherits ? { ...other, mounts: access.mounts } : other, mount);
  }
}

/** A service gets the slot volumes of its name without mounting them, also those of a removed service. */
export function* slotVolumeViolations(
  context: Context,
  namedAfter = context.name,
): Iterable<string> {
  const { tx, name } = context;
  const exists = tx.find('service', { name }).length > 0;
  for (const { volume, stamp } of tx.find('claim', { slotVolumesOf: namedAfter })) {
    const isUser = stamp
      ? stamp.users.some(({ service }) => service === name)
      : namedAfter === name;
    if (exists && isUser) continue;
    const access = findAccess(context, volume);
    if (access) yield* accessViolations(context, access, Mount.fromPartial({}));
  }
}

function* accessViolations(context: Context, access: VolumeAccess, mount: Mount): Iterable<string> {
  const { tx, stack = '', volumes } = context;
  const { id } = access;
  const unreported = volumes
    .filter(({ name }) => name === id)
    .map(({ labels, options }) => originFrom(labels, options));
  const origins = [...originsOf(tx, id), ...unreported];
  if (includesStack(sharedWith(access, origins), stack)) return;
  const owner = ownerOfData(access, origins);
  // Options can reach the host, so neither ownership nor a grant is enough.
  if (declaresOptions(context, access) || origins.some(({ hasOptions }) => hasOptions))
    yield `volume ${id} has driver options: ${shareRemedy(id, stack)}`;
  else if (!isGranted(access, { stack, mount })) {
    const foreign = [owner, access.stack].find((one) => !owns(context, one || undefined));
    // Only its owner can back up an imported or restored volume.
    const handover =
      id.startsWith(`${stack}_`) && !isTemplate(id)
        ? `, or hand it over with "swarmctl owner set volume ${id} --stack ${stack}"`
        : '';
    if (foreign !== undefined)
      yield `volume ${id} ${belongsTo(foreign)}: ${shareRemedy(id, stack)}${handover}`;
  }
}

function declaresOptions(context: Context, { id, hasOptions }: VolumeAccess): boolean {
  const mounts = hasOptions ? inventoryOf(context).index.get(id) : undefined;
  return mounts?.some(({ mount }) => declaredOrigin(mount).hasOptions) ?? false;
}

function* newNameViolations(context: Context, key: string, { source }: Mount): Iterable<string> {
  yield* nameViolations(context, `volume ${source}`, prefixOf(key), isTemplate(key));
  if (context.caller.Stacks && isSlotVolumeName(key))
    yield `the name of volume ${source} is reserved for a service's anonymous volume`;
}

function findAccess(context: Context, key: string): VolumeAccess | undefined {
  const access = accessOf(context.tx, key, inventoryOf(context).index);
  if (access?.meta || access?.stack) return access;
  const unreported = context.volumes.find(({ name }) => name === key);
  return unreported
    ? VolumeAccess.fromPartial({ ...access, id: key, stack: originFrom(unreported.labels).stack })
    : access;
}

/** The other volumes and templates that `key` may name. */
function overlapping(context: Context, key: string): VolumeAccess[] {
  const { tx, volumes } = context;
  const inventory = inventoryOf(context);
  if (isTemplate(key))
    inventory.keys ??= [...knownVolumes(tx, inventory.index), ...volumes.map(({ name }) => name)];
  const keys = inventory.keys ?? [
    ...inventory.index.keys(),
    ...templatesOver(tx, key).map(({ id }) => id),
  ];
  return keys
    .filter((other) => other !== key && mayOverlap(key, other) && reservesNames(context, other))
    .flatMap((other) => findAccess(context, other) ?? []);
}

/** A template such as `{{.Node.Hostname}}` would otherwise take all of a stack's names. */
function reservesNames({ stack = '' }: Context, key: string): boolean {
  return !isTemplate(key) || prefixOf(key).length > stack.length;
}

function inventoryOf(context: Context): Inventory {
  const inventory = inventories.get(context) ?? { index: indexMounts(context.tx) };
  inventories.set(context, inventory);
  return inventory;
}
