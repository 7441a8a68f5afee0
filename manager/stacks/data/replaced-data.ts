// Finds the paths at which a change swaps a service's data for something else: the rollout would succeed without that data.

import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { seedsFiles } from '../../../common/data/volume-policy.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ReplacedData } from '../../../proto/gen/swarm/stacks.ts';
import { isRunning } from '../../model/tasks/tasks.ts';
import { firstTask, isOnNodeDisk } from '../../model/volumes/local-volumes.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import type { ReadTx } from '../../store/types.ts';
import { localCopies, mountedData, nodeNames, type Survey } from './data-survey.ts';
import {
  type ContainerMounts,
  isTmpfs,
  locationOf,
  type Mounted,
  mountAt,
  mountsOfSlot,
} from './mounted-paths.ts';
import { portableImage } from './same-project.ts';

/** A container before and after a change. The names differ if its service is renamed. */
interface Change {
  readonly tx: ReadTx;
  readonly before: ContainerMounts;
  readonly after: ContainerMounts;
  /** The data that the stack's services mount afterwards. */
  readonly inUse: ReadonlyMap<string, unknown>;
  /** The change comes from a Compose file. */
  readonly hasFile: boolean;
}

type Data = Mounted & { readonly name: string };

/** Host files that projects often mount without `:ro`. */
const HOST_SETTINGS = /^\/etc\/(localtime|timezone|hosts|resolv\.conf|machine-id)$/;

/** One entry for each target, about the first slot that it affects. `orphans` still run, but have left the file. */
export function* replacedData(
  before: Survey,
  after: Survey,
  orphans: ReadonlySet<string>,
): Steps<ReplacedData[]> {
  const listed = { ...after, services: after.services.filter(({ name }) => !orphans.has(name)) };
  const inUse = yield* mountedData(listed);
  const [former, next] = [yield* slotsByContainer(before), yield* slotsByContainer(listed)];
  const departed = groupBy(
    [...former].filter(([name]) => !next.has(name)).map(([, slots]) => slots),
    repositoryOf,
  );
  const found = new Map<string, ReplacedData>();
  for (const [name, slots] of next) {
    const own = former.get(name);
    for (const earlier of own ? [own] : (departed.get(repositoryOf(slots)) ?? [])) {
      for (const [index, slot] of slots.entries()) {
        const old = earlier[index];
        if (!old) break;
        for (const one of replacements({
          tx: before.tx,
          before: old,
          after: slot,
          inUse,
          hasFile: true,
        })) {
          const key = `${name} ${one.target}`;
          if (!found.has(key)) found.set(key, one);
        }
        yield;
      }
    }
  }
  return [...found.values()].slice(0, CLUSTER_LIMITS.plannedMounts.max);
}

/** The same for an update of one service, by its first slot. */
export function replacedDataWarnings(
  tx: ReadTx,
  stored: Service | undefined,
  updated: Service,
): string[] {
  const former = stored ? mountsOfSlot(stored, firstTask(stored)) : [];
  return mountsOfSlot(updated, firstTask(updated)).flatMap((after) => {
    const before = former.find(({ name }) => name === after.name);
    return before
      ? Array.from(
          replacements({ tx, before, after, inUse: new Map(), hasFile: false }),
          ({ message }) => message,
        )
      : [];
  });
}

function* slotsByContainer({ services }: Survey): Steps<Map<string, ContainerMounts[]>> {
  const all: ContainerMounts[] = [];
  for (const { service, slots } of services) {
    for (const { task } of slots) {
      all.push(...mountsOfSlot(service, task));
      yield;
    }
  }
  return groupBy(all, ({ name }) => name);
}

function repositoryOf([first]: readonly ContainerMounts[]): string {
  return first ? portableImage(first.name, first.image).repository : '';
}

function* replacements(change: Change): Iterable<ReplacedData> {
  const { tx, before, after } = change;
  const reported = new Set<Mounted>();
  for (const path of new Set([...before.byTarget.keys(), ...after.byTarget.keys()])) {
    const [from, to] = [mountAt(before, path), mountAt(after, path)];
    if (!from || reported.has(from)) continue;
    if (to && locationOf(from, path) === locationOf(to, path)) continue;
    if (!holdsData(change, from) || !isReplaced(change, path, from, to)) continue;
    reported.add(from);
    const nodes = truncatedList(
      nodeNames(tx, localCopies(tx, from.name)),
      CLUSTER_LIMITS.plannedNodes.max,
    );
    const owner = before.name === after.name ? 'Its data' : `The data of ${before.name}`;
    const place = `${describeData(from.name)}${nodes && ` on ${nodes}`}`;
    const message = `service ${after.name}: ${path} ${describeSuccessor(tx, from, to)}. ${owner} stays in ${place}: to keep using it, ${remedy(path, from, to, change.hasFile)}`;
    yield { service: after.name, target: path, source: from.name, message };
  }
}

function holdsData({ tx, before }: Change, mounted: Mounted): mounted is Data {
  const { name, mount } = mounted;
  if (name === undefined || mount?.readonly || HOST_SETTINGS.test(name)) return false;
  if (localCopies(tx, name).length > 0) return true;
  // Remote volumes, and the binds of a service on several nodes, have no local copy on record.
  const isUnrecorded = isBindName(name) || (mount !== undefined && !isOnNodeDisk(mount));
  return isUnrecorded && tx.find('task', { serviceId: before.serviceId }).some(isRunning);
}

/** `path` shows other files than before. False if the change evidently means that. */
function isReplaced(
  { tx, before, after, inUse }: Change,
  path: string,
  from: Data,
  to: Mounted | undefined,
): boolean {
  const isRenamed = before.name !== after.name;
  const mount = to?.target === path ? to.mount : undefined;
  if (isRenamed && (inUse.has(from.name) || (from.mount && !mount))) return false;
  // An image's volume gives way only to a mount at its own path.
  if (!from.mount && !mount && !isRenamed) return false;
  // Below the data, a read-only mount or a socket adds files.
  if (path !== from.target && !(mount && !mount.readonly && (to?.name || isTmpfs(mount))))
    return false;
  if (to?.name === from.name) return true;
  const isMoved = [...after.byTarget.values()].some(
    ({ name, target }) => name === from.name && before.byTarget.get(target)?.name !== name,
  );
  if (isMoved) return false;
  // An outer mount has only an empty mount point there.
  if (!to || before.byTarget.get(to.target)?.name === (to.name ?? '')) return !inUse.has(from.name);
  return !hasOwnData(tx, to);
}

function hasOwnData(tx: ReadTx, { name, mount }: Mounted): boolean {
  if (name === undefined) return false;
  return (mount && !isOnNodeDisk(mount)) || tx.find('claim', { volume: name }).length > 0;
}

function describeSuccessor(tx: ReadTx, from: Data, to: Mounted | undefined): string {
  if (!to) return from.mount ? 'is no longer mounted' : 'starts empty';
  const { name, mount } = to;
  if (name === undefined)
    return mount?.source && !isTmpfs(mount)
      ? `gets ${mount.source}`
      : 'gets files that are discarded with each task';
  if (hasOwnData(tx, to)) return `gets another directory of ${describeData(name)}`;
  if (isBindName(name)) return `gets whatever its node has in ${name}`;
  return `gets the ${seedsFiles(mount?.volumeOptions) ? 'new' : 'new, empty'} volume ${name}`;
}

function remedy(
  path: string,
  { name, target, mount }: Data,
  to: Mounted | undefined,
  hasFile: boolean,
): string {
  if (path !== target && to?.name !== name) return 'remove the new mount';
  if (!hasFile) return `restore the mount at ${target}`;
  const subpath = mount?.volumeOptions?.subpath;
  const part = subpath
    ? ` and "subpath: ${subpath}"`
    : to?.mount?.volumeOptions?.subpath
      ? ' and no subpath'
      : '';
  return `mount ${isBindName(name) ? 'that path' : `a volume with "name: ${name}"${part}`} at ${target}`;
}
