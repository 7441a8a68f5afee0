// Reads and edits a spec together with its sidecars.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { sidecarServiceName } from '../../../common/workloads/options/sidecars.ts';
import {
  containersIn,
  sidecarsIn,
  sidecarTaskSpec,
} from '../../../common/workloads/tasks/containers.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type {
  ContainerSpec,
  ServiceSpec,
  Sidecar,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Resources } from '../../../proto/gen/swarm/types.ts';
import { containerIn, containerOf, imageOf, nameOf, registryOf } from './specs.ts';

/** `sidecar` is empty for the main container. */
type ContainerEdit = (container: ContainerSpec, sidecar: string) => Partial<ContainerSpec>;

export function mapTaskContainers(task: TaskSpec, edit: ContainerEdit): TaskSpec {
  const main = containerIn(task);
  if (!main) return task;
  const edited = (container: ContainerSpec, name: string) => ({
    ...container,
    ...edit(container, name),
  });
  const items = sidecarsIn(task).map((one) => ({
    ...one,
    container: one.container && edited(one.container, one.name),
  }));
  return {
    ...task,
    runtime: { $case: 'container', container: edited(main, '') },
    ...(task.sidecars && { sidecars: { items } }),
  };
}

export function mapContainers(spec: ServiceSpec, edit: ContainerEdit): ServiceSpec {
  return spec.task ? { ...spec, task: mapTaskContainers(spec.task, edit) } : spec;
}

/** The main container for an empty name. */
export function containerNamed(
  spec: ServiceSpec | undefined,
  sidecar: string,
): ContainerSpec | undefined {
  if (!sidecar) return containerOf(spec);
  return sidecarsIn(spec?.task).find(({ name }) => name === sidecar)?.container;
}

/** A service with only this sidecar, for the rules about one container. */
export function sidecarSpec({ annotations }: ServiceSpec, sidecar: Sidecar): ServiceSpec {
  return { annotations, task: sidecarTaskSpec(sidecar), networks: [] };
}

/** See `sidecarServiceName`. */
export function qualifiedName(spec: ServiceSpec | undefined, sidecar: string): string {
  return sidecarServiceName(spec?.annotations?.labels[STACK_LABEL] ?? '', sidecar);
}

/** The names that a service and its sidecars occupy in their stack. */
export function qualifiedNames(spec: ServiceSpec | undefined): string[] {
  return [nameOf(spec), ...sidecarsIn(spec?.task).map(({ name }) => qualifiedName(spec, name))];
}

export function withoutCredentials(spec: ServiceSpec): ServiceSpec {
  return mapContainers(spec, () => ({ pullOptions: undefined }));
}

/** Gives each container the credentials of its namesake in `source`, or none. */
export function withCredentialsOf(spec: ServiceSpec, source: ServiceSpec): ServiceSpec {
  return mapContainers(spec, (_, name) => ({
    pullOptions: containerNamed(source, name)?.pullOptions,
  }));
}

/** A container without credentials keeps those of `stored`, unless it changes its registry. */
export function withKeptCredentials(
  spec: ServiceSpec,
  stored: ServiceSpec | undefined,
): ServiceSpec {
  return mapContainers(spec, ({ image, pullOptions }, name) => {
    const before = containerNamed(stored, name);
    const isSameRegistry = registryOf(image) === registryOf(before?.image ?? '');
    return { pullOptions: pullOptions ?? (isSameRegistry ? before?.pullOptions : undefined) };
  });
}

/** For a spec that is restored: its own login may have expired, so one of `current` for the same registry wins. */
export function withCurrentCredentials(
  spec: ServiceSpec,
  current: ServiceSpec | undefined,
): ServiceSpec {
  return mapContainers(spec, ({ image, pullOptions }, name) => ({
    pullOptions:
      [containerNamed(current, name), ...containersIn(current?.task)].find(
        (one) => one?.pullOptions?.registryAuth && registryOf(one.image) === registryOf(image),
      )?.pullOptions ?? pullOptions,
  }));
}

/** The sum over all containers. Only the main one reserves generic resources. */
export function reservationsIn(task: TaskSpec | undefined): Resources | undefined {
  let sum = task?.resources?.reservations;
  for (const { resources } of sidecarsIn(task)) {
    if (!resources?.reservations) continue;
    sum = {
      nanoCpus: (sum?.nanoCpus ?? 0) + resources.reservations.nanoCpus,
      memoryBytes: (sum?.memoryBytes ?? 0) + resources.reservations.memoryBytes,
      generic: sum?.generic ?? [],
    };
  }
  return sum;
}

/** The task's images that no registry has, as its node reported them. */
export function localOnlyImagesOf({ spec, status }: Task): { image: string; bytes: number }[] {
  const { homemadeImageBytes = 0, sidecars } = status?.container ?? {};
  return [
    { image: imageOf(spec), bytes: homemadeImageBytes },
    ...sidecarsIn(spec).map(({ name, container }) => ({
      image: container?.image ?? '',
      bytes: sidecars?.items.find((one) => one.name === name)?.localOnlyImageBytes ?? 0,
    })),
  ].filter(({ bytes }) => bytes > 0);
}
