// Which tasks keep their host name, and which name. See docs/internals/volumes.md#host-names.

import { createHash } from 'node:crypto';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import { VOLUME_RECORD_LIMITS } from '../../../../common/limits/volume-records.ts';
import { activeOptions } from '../../../../common/workloads/options/labels.ts';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import type { Container } from '../../../engine/types.ts';
import type { WriterName } from '../../../engine/volume/types.ts';
import { ownerOf, usesOf, writtenAloneBy } from '../slot-volumes.ts';

/** As long as the short container ID that is the default. */
export const HOSTNAME_LENGTH = 12;
const DIGEST_LENGTH = 6;
const ENGINE_SOCKET = /\/(docker|swarmd|cluster)\.sock$|^(\/var)?\/run(\/swarm)?\/?$/;

/** The volumes and bind sources that a container may have filed under its host name. */
export function ownData(task: Task, container: Container): string[] {
  // A one-off job or a pre-start step only visits another service's data.
  if (task.oneOff || ownerOf(task).service !== task.serviceAnnotations?.name) return [];
  const written = writtenAloneBy(task, container);
  return usesOf(task, container)
    .filter(({ user, target }) => user?.isPinned || (target && task.slot > 0))
    .map(({ name }) => name)
    .filter((name) => written.includes(name));
}

/** For a task that was scheduled before 0.3.0, whose assignment does not say what is pinned. */
export function unplacedData(task: Task, container: Container): string[] {
  if (task.volumePlacement?.owner || task.slot === 0) return [];
  return writtenAloneBy(task, container).filter((name) => !isBindName(name));
}

export function isNamedAfterId({ config, hostConfig }: Container): boolean {
  return !config.Hostname && hostConfig.NetworkMode !== 'host' && hostConfig.UTSMode !== 'host';
}

/** Clients of an engine look up their own container by their host name. */
export function usesEngine({ spec }: Task, containers: readonly Container[]): boolean {
  return (
    containersIn(spec).some((one) => activeOptions(one).includes('api-socket')) ||
    containers.some(
      ({ config, mounts }) =>
        config.Env?.some((entry) => /^DOCKER_HOST=./.test(entry)) ||
        mounts.some(
          ({ type, source, destination }) =>
            type === 'bind' && [source, destination].some((path) => ENGINE_SOCKET.test(path)),
        ),
    )
  );
}

/** The name of a slot whose data stores none. */
export function derivedName(task: Task, { config }: Container): WriterName {
  const hostname = digest([task.serviceAnnotations?.name, task.slot], HOSTNAME_LENGTH);
  const program = digest([config.Entrypoint ?? [], config.Cmd ?? [], task.slot], DIGEST_LENGTH);
  return { slot: hostname.slice(0, DIGEST_LENGTH), program, hostname };
}

export function isDerived({ slot, hostname }: WriterName): boolean {
  return hostname.startsWith(slot);
}

/**
 * The slot's stored name; or else that of the same program under another service's name, unless one of the
 * data's `otherSlots` still has it.
 */
export function chooseName(
  derived: WriterName,
  stored: readonly WriterName[],
  otherSlots: readonly string[],
): WriterName {
  const taken = stored.filter(({ slot }) => otherSlots.includes(slot)).map((one) => one.hostname);
  const { hostname } =
    stored.find(({ slot }) => slot === derived.slot) ??
    stored.find((one) => one.program === derived.program && !taken.includes(one.hostname)) ??
    derived;
  return { ...derived, hostname };
}

/** Over the limit, the names that can be derived again go first. */
export function withName(stored: readonly WriterName[], name: WriterName): WriterName[] {
  return [name, ...stored.filter(({ slot }) => slot !== name.slot)]
    .sort((a, b) => Number(isDerived(a)) - Number(isDerived(b)))
    .slice(0, VOLUME_RECORD_LIMITS.writerNames.max);
}

function digest(value: unknown, length: number): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, length);
}
