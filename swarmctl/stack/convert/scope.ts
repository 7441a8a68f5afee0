import type { ServiceSpec } from '../../../common/api/docker/service-spec.ts';
import { STACK_LABEL, type StackFile } from '../../../common/api/stacks/stack.ts';
import type { LoadedProject, Mapping, Project, Service } from '../../compose/project.ts';
import type { Report } from './report.ts';
import type { ConvertOptions } from './types.ts';

/** What all parts of one conversion share. */
export interface StackScope extends ConvertOptions {
  readonly loaded: LoadedProject;
  readonly project: Project;
  readonly report: Report;
  /** The secrets and configs to create, by name. Bind mounts add their copies. */
  readonly secrets: Map<string, StackFile>;
  readonly configs: Map<string, StackFile>;
  /** Collects `Conversion.deferred`. */
  readonly deferred: Set<string>;
}

export interface ServiceScope {
  readonly stack: StackScope;
  readonly key: string;
  /** The name of the swarm service. */
  readonly name: string;
  readonly service: Service;
  readonly report: Report;
  readonly deployed: ServiceSpec | undefined;
}

export function serviceScope(stack: StackScope, key: string, service: Service): ServiceScope {
  const name = serviceName(stack.project.name, key);
  const report = stack.report.at('services', key);
  return { stack, key, name, service, report, deployed: stack.deployed?.get(name) };
}

export function serviceName(stack: string, key: string): string {
  return dnsName(`${stack}_${key}`);
}

/** Compose allows dots in names. Swarm services and networks do not. */
export function dnsName(name: string): string {
  return name.replaceAll('.', '-');
}

export function stackLabels({ project }: StackScope, labels?: Mapping): Mapping {
  return { ...labels, [STACK_LABEL]: project.name };
}

/** Includes disabled services: a spec must not depend on which other services are selected. */
export function definedServices({
  project,
  loaded,
}: Pick<StackScope, 'project' | 'loaded'>): Service[] {
  return [...Object.values(project.services), ...Object.values(loaded.disabledServices)];
}
