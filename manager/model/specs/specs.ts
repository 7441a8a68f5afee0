import { splitDomain, splitReference } from '../../../common/docker/images/reference.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type {
  ContainerSpec,
  Mount,
  NetworkAttachmentConfig,
  ServiceSpec,
  TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import type { Annotations } from '../../../proto/gen/swarm/types.ts';

export function nameOf(
  spec: { readonly annotations?: Annotations | undefined } | undefined,
): string {
  return spec?.annotations?.name ?? '';
}

export function containerOf(spec: ServiceSpec | undefined): ContainerSpec | undefined {
  return containerIn(spec?.task);
}

/** Undefined for a task that only attaches a container to a network. */
export function containerIn(task: TaskSpec | undefined): ContainerSpec | undefined {
  return task?.runtime?.$case === 'container' ? task.runtime.container : undefined;
}

/** The mounts of all containers. */
export function mountsIn(task: TaskSpec | undefined): readonly Mount[] {
  if (!task?.sidecars) return containerIn(task)?.mounts ?? [];
  return containersIn(task).flatMap(({ mounts }) => mounts);
}

/** The secrets and configs of all containers. */
export function filesIn(task: TaskSpec | undefined): Pick<ContainerSpec, 'secrets' | 'configs'> {
  const containers = containersIn(task);
  return {
    secrets: containers.flatMap(({ secrets }) => secrets),
    configs: containers.flatMap(({ configs }) => configs),
  };
}

export function withContainer(spec: ServiceSpec, fields: Partial<ContainerSpec>): ServiceSpec {
  const container = containerOf(spec);
  if (!spec.task || !container) return spec;
  const runtime = { $case: 'container' as const, container: { ...container, ...fields } };
  return { ...spec, task: { ...spec.task, runtime } };
}

/** The networks that tasks of `spec` are attached to; the old field counts if the new one is empty. */
export function networksOf(spec: ServiceSpec | undefined): readonly NetworkAttachmentConfig[] {
  return spec?.task?.networks.length ? spec.task.networks : (spec?.networks ?? []);
}

/** '' for a task without a container. */
export function imageOf(spec: TaskSpec | undefined): string {
  return containerIn(spec)?.image ?? '';
}

/** Credentials are for one registry, and must not be sent to another. */
export function registryOf(image: string): string {
  return splitDomain(splitReference(image).name).domain;
}
