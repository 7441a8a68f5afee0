import { isReference } from '../../../common/docker/image-reference.ts';
import { invalid } from '../names.ts';

const MAX_NAME = 255;

/** Throws SWM_INVALID_ARGUMENT unless `image` is a reference that a registry could have. */
export function validateImage(image: string): void {
  if (image === '') throw invalid('ContainerSpec: image reference must be provided');
  if (image.length > MAX_NAME + 128 + 128 || !isReference(image)) {
    throw invalid(`ContainerSpec: "${image}" is not a valid repository/tag`);
  }
}
