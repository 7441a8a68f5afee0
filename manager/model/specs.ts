import { splitDomain, splitReference } from '../../common/docker/image-reference.ts';
import type {
  ContainerSpec,
  NetworkAttachmentConfig,
  ServiceSpec,
  TaskSpec,
} from '../../proto/gen/swarm/specs.ts';
import type { Annotations } from '../../proto/gen/swarm/types.ts';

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
