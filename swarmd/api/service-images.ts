import { containersIn } from '../../common/workloads/tasks/containers.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';

/** The images that a service needs, now or after a rollback, as its specs name them. */
export function imagesOf({ spec, previousSpec }: Service): string[] {
  return [
    ...new Set(
      [spec?.task, previousSpec?.task]
        .flatMap(containersIn)
        .map(({ image }) => image)
        .filter(Boolean),
    ),
  ];
}
