// `docker compose run --rm` leaves no container, so only the file tells where a tool keeps its data.

import { posix } from 'node:path';
import type { ServiceObject } from '../../../../common/api/docker/objects.ts';
import type { Mount } from '../../../../common/api/docker/service-spec.ts';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { isWithin, relativePosix } from '../../../base/platform/paths.ts';
import type { LoadedProject } from '../../../compose/project.ts';
import { serviceName } from '../../../stack/convert/scope.ts';
import { mountsOf } from '../plan/workloads.ts';
import { meta } from './as-swarm.ts';

/** A finished job for each service of an inactive profile that `known` lacks. `directory` is the project's at the source. */
export function inactiveServices(
  { project, disabledServices, directory: local }: LoadedProject,
  directory: string,
  known: readonly ServiceObject[],
): ServiceObject[] {
  // A tool that mounts the whole project must not turn the other services' configuration into data.
  const taken = [
    directory,
    ...known.flatMap(({ Spec }) => mountsOf(Spec).flatMap(({ Source }) => Source ?? [])),
  ];
  return Object.entries(disabledServices).flatMap(([key, { volumes = [] }]) => {
    const ID = serviceName(project.name, key);
    const Mounts = volumes.flatMap(
      ({ type: Type, source, target: Target, relative, read_only }): Mount[] => {
        if (!source || read_only) return [];
        if (Type === 'volume')
          return [
            {
              Type,
              Source: project.volumes?.[source]?.name ?? `${project.name}_${source}`,
              Target,
            },
          ];
        const Source = posix.resolve(directory, relativePosix(local, source));
        return relative && !taken.some((path) => isWithin(path, Source))
          ? [{ Type, Source, Target }]
          : [];
      },
    );
    if (Mounts.length === 0 || known.some((one) => one.ID === ID)) return [];
    const Spec = {
      Name: ID,
      Labels: { [STACK_LABEL]: project.name },
      Mode: { ReplicatedJob: {} },
      TaskTemplate: { ContainerSpec: { Image: '', Mounts } },
    };
    return { ...meta(0, ''), ID, Spec };
  });
}
