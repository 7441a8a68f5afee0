/** Reads and rewrites the services of all profiles, so that a spec does not depend on the selected ones. */

import type * as Compose from '../../../compose/project.ts';
import { type ServiceScope, type StackScope, serviceScope } from '../scope.ts';
import type { Bind } from './source-paths.ts';

interface ProjectBind extends Bind {
  readonly scope: ServiceScope;
  readonly mount: Compose.Mount;
}

export function allScopes(stack: StackScope): ServiceScope[] {
  return Object.entries({ ...stack.project.services, ...stack.loaded.disabledServices }).map(
    ([key, service]) => serviceScope(stack, key, service),
  );
}

export function bindsOf(scope: ServiceScope): ProjectBind[] {
  return (scope.service.volumes ?? [])
    .filter(({ type }) => type === 'bind')
    .map((mount) => ({ ...mount, source: mount.source ?? '', service: scope.name, scope, mount }));
}

export function mapServices(
  stack: StackScope,
  map: (scope: ServiceScope) => Compose.Service,
): StackScope {
  const mapped = (services: Compose.Project['services']) =>
    Object.fromEntries(
      Object.entries(services).map(([key, service]) => [
        key,
        map(serviceScope(stack, key, service)),
      ]),
    );
  const project = { ...stack.project, services: mapped(stack.project.services) };
  const disabledServices = mapped(stack.loaded.disabledServices);
  return { ...stack, project, loaded: { ...stack.loaded, project, disabledServices } };
}
