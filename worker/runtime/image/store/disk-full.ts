import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { FREE_REVISION_IMAGES } from '../../../../common/remedies/disk-space.ts';

/** Whether the error means a full disk, where retrying does not help. */
export function isDiskFull(error: unknown): boolean {
  return /no space left on device|disk quota exceeded/i.test(errorMessage(error));
}

/** Replaces containerd's or buildah's message, which names an internal file and gives no remedy. */
export function explainDiskFull(image: string, error: unknown): unknown {
  if (!isDiskFull(error)) return error;
  const message = `no disk space left on this node for ${image}: free up space, for example with "swarmctl system prune" there`;
  return new SwarmError('SWM_RESOURCE_EXHAUSTED', message, {
    cause: error,
    hint: FREE_REVISION_IMAGES,
  });
}
