// The names by which a migrated service knows its data, and by which other programs know the service.

import type { ContainerSpec, ServiceSpec } from '../api/docker/service-spec.ts';
import { STACK_LABEL } from '../api/stacks/stack.ts';
import type { MigratedService, MigrationRecord } from './migration-record.ts';

export function withMigratedIdentity(
  spec: ServiceSpec,
  record: MigrationRecord | undefined,
): ServiceSpec {
  const { Name = '', Labels, Mode, TaskTemplate } = spec;
  if (!record || !TaskTemplate.ContainerSpec) return spec;
  const isSingle = !Mode?.Global && (Mode?.Replicated?.Replicas ?? 1) <= 1;
  const names = isSingle ? record.services.find(({ name }) => name === Name)?.names : [];
  const container = withNames(TaskTemplate.ContainerSpec, names);
  const stack = Labels?.[STACK_LABEL] ?? '';
  // Traefik groups a project's containers by these labels.
  const ofCompose = {
    'com.docker.compose.project': stack,
    'com.docker.compose.service': Name.slice(stack.length + 1),
  };
  const ContainerSpec = record.pins
    ? { ...container, Labels: { ...container.Labels, ...ofCompose } }
    : container;
  return { ...spec, TaskTemplate: { ...TaskTemplate, ContainerSpec } };
}

export function withNames(
  container: ContainerSpec,
  names: MigratedService['names'],
): ContainerSpec {
  const values = new Map(names);
  const kept = (text: string) => values.get(text) ?? text;
  const { Hostname, Env } = container;
  return {
    ...container,
    ...(Hostname && { Hostname: kept(Hostname) }),
    ...(Env && { Env: Env.map(kept) }),
  };
}
