import { containersIn } from '../../common/workloads/tasks/containers.ts';
import { knownSpecs } from '../../manager/index.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';

/** The images that a service needs, now or after a rollback, as its specs name them. */
export function imagesOf(service: Service): string[] {
  return [
    ...new Set(
      knownSpecs(service)
        .flatMap(({ task }) => containersIn(task))
        .map(({ image }) => image)
        .filter(Boolean),
    ),
  ];
}
