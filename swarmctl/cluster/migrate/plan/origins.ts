// Relates the target's volumes to the data at the source that they are copies of.

import { LABELS, placeKey, type Target, type Volume } from '../model.ts';
import { type Location, locate } from './data-plan.ts';
import type { Scope } from './scope.ts';

type Place = Pick<Location, 'nodeId' | 'name'>;

export function originOf({ source }: Scope, place: Place): string {
  return `${source.cluster.ID}/${placeKey(place)}`;
}

export function sourceOf({ source }: Scope, { Name, Labels }: Volume): Location | undefined {
  // A restore under another name has the labels of a copy, but is none.
  if ((Labels?.[LABELS.name] ?? Name) !== Name) return undefined;
  const [, id, nodeId = '', name] =
    /^([^/]+)\/([^/]+)\/(.+)$/s.exec(Labels?.[LABELS.origin] ?? '') ?? [];
  return name && id === source.cluster.ID ? locate(source, nodeId, name) : undefined;
}

export function copiesOf(scope: Scope, place: Place): Target['volumes'] {
  return scope.target.volumes.filter(
    (volume) =>
      volume.Labels?.[LABELS.origin] === originOf(scope, place) && sourceOf(scope, volume),
  );
}
