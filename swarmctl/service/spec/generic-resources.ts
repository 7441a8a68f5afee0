import { InvalidArgumentError } from 'commander';
import type { TaskTemplate } from '../../../common/api/docker/objects.ts';
import { changeKeyed } from './list-changes.ts';

export interface GenericResource {
  readonly DiscreteResourceSpec: { readonly Kind: string; readonly Value: number };
}

/** `--generic-resource KIND=COUNT` */
export function parseGenericResource(text: string): GenericResource {
  const [, Kind, count] = /^([^=\s]+)=(\d+)$/.exec(text) ?? [];
  if (Kind) return { DiscreteResourceSpec: { Kind, Value: Number(count) } };
  throw new InvalidArgumentError(`"${text}": use KIND=COUNT, such as gpu=1.`);
}

/** A task's resources with generic reservations added, and removed by kind. */
export function changeGenericResources(
  resources: TaskTemplate['Resources'],
  added: readonly GenericResource[],
  removed: readonly string[] = [],
): Pick<TaskTemplate, 'Resources'> {
  if (added.length + removed.length === 0) return {};
  const GenericResources = changeKeyed(
    resources?.Reservations?.GenericResources,
    added,
    removed,
    (resource) => resource.DiscreteResourceSpec?.Kind ?? '',
  );
  return {
    Resources: { ...resources, Reservations: { ...resources?.Reservations, GenericResources } },
  };
}
