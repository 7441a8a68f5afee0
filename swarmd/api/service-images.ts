import { imageOf } from '../../manager/index.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';

/** The images that a service needs, now or after a rollback, as its specs name them. */
export function imagesOf({ spec, previousSpec }: Service): string[] {
  return [...new Set([spec, previousSpec].map((one) => imageOf(one?.task)).filter(Boolean))];
}
