import type { ReadTx } from '../../../manager/index.ts';
import { familiarNames } from '../../../worker/index.ts';
import { imagesOf } from '../../api/service-images.ts';

/** An image that a service needs, now or after a rollback. */
export interface ServiceImage {
  readonly service: string;
  /** As nodes list it: by its digest, if the spec has one, and by its tag. */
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

/** Nothing for what a spec may name and no node can have: digests of other kinds. */
function listedAs(image: string): string[] {
  try {
    return familiarNames(image);
  } catch {
    return [];
  }
}
