import { mayBeBuilt } from '../../../common/docker/images/pin.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { ReadTx } from '../../../manager/index.ts';
import { familiarNames } from '../../../worker/index.ts';
import { imagesOf } from '../../api/service-images.ts';

/** An image that a service needs, now or after a rollback. */
export interface ServiceImage {
  readonly service: string;
  /** The names under which nodes list it: the digest, if the spec has one, and the tag. */
  readonly names: readonly string[];
}

export function serviceImages(tx: ReadTx): ServiceImage[] {
  return [...tx.all('service')].flatMap((service) =>
    imagesOf(service).map((image) => ({
      service: service.spec?.annotations?.name || service.id,
      names: listedAs(image),
    })),
  );
}

/** The built images of the services' current specs. */
export function currentBuilds(tx: ReadTx): ServiceImage[] {
  return [...tx.all('service')].flatMap(({ id, spec }) =>
    containersIn(spec?.task)
      .filter(({ image }) => mayBeBuilt(image))
      .map(({ image }) => ({ service: spec?.annotations?.name || id, names: listedAs(image) })),
  );
}

/** Empty for a reference that no node can have, such as one with an unsupported digest algorithm. */
function listedAs(image: string): string[] {
  try {
    return familiarNames(image);
  } catch {
    return [];
  }
}
