// Resolves a path in a container to the volume or host path behind it.

import { posix } from 'node:path';
import { cleanPath, slotVolumeName } from '../../../common/data/volume-stamp.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { type Mount, Mount_MountType as Type } from '../../../proto/gen/swarm/specs.ts';
import { qualifiedNames } from '../../model/specs/sidecars.ts';
import { dataName, type SlotTask, slotVolumesOf } from '../../model/volumes/local-volumes.ts';

/** One container of one slot. */
export interface ContainerMounts {
  /** A sidecar has the name that it would have as a service. */
  readonly name: string;
  readonly serviceId: string;
  readonly image: string;
  readonly byTarget: ReadonlyMap<string, Mounted>;
}

export interface Mounted {
  readonly target: string;
  /** The volume or bind source. Undefined if no later task gets its files. */
  readonly name: string | undefined;
  /** Undefined for an image's volume. */
  readonly mount?: Mount;
}

export function mountsOfSlot(service: Service, task: SlotTask): ContainerMounts[] {
  const volumes = slotVolumesOf(service, task);
  const names = qualifiedNames(service.spec);
  return containersIn(task.spec).map(({ image, mounts }, index) => {
    const name = names[index] ?? '';
    const byTarget = new Map<string, Mounted>();
    for (const volume of volumes) {
      const { target } = volume;
      if (target && volume.name === slotVolumeName({ service: name, slot: task.slot }, target))
        byTarget.set(target, { target, name: volume.name });
    }
    for (const mount of mounts) {
      const target = cleanPath(mount.target);
      const data = byTarget.get(target)?.name ?? dataName(mount, task);
      byTarget.set(target, { target, mount, name: isTmpfs(mount) ? undefined : data });
    }
    return { name, serviceId: service.id, image, byTarget };
  });
}

/** The innermost mount that contains `path`. */
export function mountAt(container: ContainerMounts, path: string): Mounted | undefined {
  for (let at = path; ; at = posix.dirname(at)) {
    const found = container.byTarget.get(at);
    if (found || at === posix.dirname(at)) return found;
  }
}

/** Equal for two mounts that show the same files at `path`. */
export function locationOf({ name = '', target, mount }: Mounted, path: string): string {
  const { subpath = '', driverConfig } = mount?.volumeOptions ?? {};
  const { o = '', device = name } = driverConfig?.options ?? {};
  return cleanPath(
    posix.join(/\br?bind\b/.test(o) ? device : name, subpath, posix.relative(target, path)),
  );
}

export function isTmpfs({ type, volumeOptions }: Mount): boolean {
  return type === Type.TMPFS || volumeOptions?.driverConfig?.options['type'] === 'tmpfs';
}
