// Volumes with `x-writers: many`: one pinned copy, which any number of tasks on its node may write.

import { MANY_WRITERS, SEED_LABEL } from '../../../common/data/volume-policy.ts';
import { cleanPath, isBindName, slotVolumeName } from '../../../common/data/volume-stamp.ts';
import type { Service, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { Mount, ServiceSpec, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { nameOf } from '../specs/specs.ts';
import { useOf } from './claims.ts';
import {
  dataMounts,
  dataName,
  firstTask,
  type LocalVolume,
  manyWriterMounts,
} from './local-volumes.ts';

/** The data directories of the common database images. Their lock files do not work across containers. */
const DATABASE_PATH =
  /^\/var\/lib\/(postgresql(\/data(\/.*)?|\/\d+\/\w+)?|mysql|mongodb|redis|clickhouse)$/;

export function isDatabaseMount({ target, readonly }: Pick<Mount, 'target' | 'readonly'>): boolean {
  return !readonly && DATABASE_PATH.test(cleanPath(target));
}

/** Whether a service that allows many writers uses this copy. */
export function hasManyWriters(tx: ReadTx, { owners, volume }: VolumeClaim): boolean {
  return owners.some((owner) => useOf(tx, owner, volume)?.volume.hasManyWriters);
}

/** The copies of a name that many writers use. With more than one, a user has to choose. */
export function manyWriterCopies(tx: ReadTx, volume: string): VolumeClaim[] {
  return tx.find('claim', { volume }).filter((claim) => hasManyWriters(tx, claim));
}

/** Whether `to` still mounts a volume of `from`, but no longer with many writers. */
export function endsManyWriters(from: ServiceSpec, to: ServiceSpec): boolean {
  const shared = new Set(manyWriterMounts(to.task).map(({ source }) => source));
  // A slot volume stays mounted without its name.
  const isUnnamed = ({ source, target }: Mount) =>
    !shared.has(source) &&
    source === slotVolumeName({ service: nameOf(from), slot: 1 }, cleanPath(target));
  return (
    manyWriterMounts(from.task).some(isUnnamed) || endedManyWriters(from.task, to.task).length > 0
  );
}

export function endedManyWriters(from: TaskSpec | undefined, to: TaskSpec | undefined): Mount[] {
  const ended = new Set(manyWriterMounts(from).map(({ source }) => source));
  if (ended.size === 0) return [];
  for (const { source } of manyWriterMounts(to)) ended.delete(source);
  return dataMounts(to).filter(({ source }) => ended.has(source));
}

/** How several tasks could use one-writer data, as a sentence without its period. */
export function manyWritersRemedy(service: Service, { name, target }: LocalVolume): string {
  const task = firstTask(service);
  const mounts = target
    ? [{ target, readonly: false }]
    : dataMounts(task.spec).filter((mount) => dataName(mount, task) === name);
  if (mounts.some(isDatabaseMount))
    return 'A database\'s directory must have one writer: "x-writers: many" is for files such as uploads';
  // A volume under any other name would start empty.
  const sameVolume = `"name: ${name}", which keeps the first replica's data, and ${MANY_WRITERS}`;
  if (target) {
    return `Mount a volume at ${target} with ${sameVolume}. If the data is disposable, mount a tmpfs instead`;
  }
  const isPerSlot = dataMounts(task.spec).some(
    (mount) =>
      dataName(mount, task) === name && dataName(mount, { ...task, slot: task.slot + 1 }) !== name,
  );
  if (isPerSlot) return `Give all replicas one volume with ${sameVolume}`;
  const source = dataMounts(task.spec).find((mount) => mount.source === name)?.volumeOptions
    ?.labels[SEED_LABEL];
  if (source) return `Write the mount of ${source} in the long syntax, and give it ${MANY_WRITERS}`;
  return isBindName(name)
    ? `Copy the files to a volume (in ${name} on their node: "tar -c . | swarmctl volume import NODE/NAME"), then mount it with "name: NAME" and ${MANY_WRITERS}`
    : `Give the volume ${MANY_WRITERS}`;
}
